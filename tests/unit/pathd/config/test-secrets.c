/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests that secrets are validated, stored encrypted, and never shown in an error message. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "config/secrets.h"

#define SHORT ISCSI_CHAP_ALLOW_SHORT_SECRET
#define TEXT(text_) (text_), sizeof(text_) - 1

struct row {
	const char *name;
	const char *text;
	size_t length;
	unsigned int exceptions;
	const char *secret; /* NULL: rejected */
};

static const struct row rows[] = {
	{ "11 bytes", TEXT("abcdefghijk"), 0, NULL },
	{ "11 bytes when allowed", TEXT("abcdefghijk"), SHORT, "abcdefghijk" },
	{ "12 bytes", TEXT("abcdefghijkl"), 0, "abcdefghijkl" },
	{ "16 bytes", TEXT("abcdefghijklmnop"), 0, "abcdefghijklmnop" },
	{ "17 bytes", TEXT("abcdefghijklmnopq"), 0, "abcdefghijklmnopq" },
	{ "one byte when allowed", TEXT("a"), SHORT, "a" },
	{ "nothing", TEXT(""), SHORT, NULL },
	{ "a newline only", TEXT("\n"), SHORT, NULL },
	{ "one newline at the end is dropped", TEXT("abcdefghijkl\n"), 0, "abcdefghijkl" },
	{ "a DOS line ending is dropped", TEXT("abcdefghijkl\r\n"), 0, "abcdefghijkl" },
	{ "a second newline is rejected", TEXT("abcdefghijkl\n\n"), 0, NULL },
	{ "spaces are part of the secret", TEXT(" abcdefghij "), 0, " abcdefghij " },
	{ "a zero byte in text", TEXT("abcdef\0hijkl"), 0, NULL },
	{ "hex", TEXT("0x6162636465666768696a6B6C\n"), 0, "abcdefghijkl" },
	{ "hex with an upper-case X", TEXT("0X6162636465666768696a6b6c"), 0, "abcdefghijkl" },
	{ "the length of a hex secret is measured in bytes", TEXT("0x616263646566"), 0, NULL },
	{ "an odd number of digits", TEXT("0x6162636465666768696a6b6c6"), 0, NULL },
	{ "not a digit", TEXT("0x6162636465666768696a6b6g"), 0, NULL },
	{ "nothing after 0x", TEXT("0x"), SHORT, NULL },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	struct secret secret;
	struct fault fault = { 0 };
	static const struct secret none;
	const int result = secret_parse(row->text, row->length, row->exceptions, &secret, &fault);

	assert_int_equal(result, row->secret ? 0 : -EINVAL);
	if (row->secret) {
		assert_int_equal(secret.length, strlen(row->secret));
		assert_memory_equal(secret.bytes, row->secret, secret.length);
	} else {
		assert_memory_equal(&secret, &none, sizeof(none));
		assert_null(strstr(fault.text, "abcdef"));
		assert_null(strstr(fault.text, "616263"));
	}
}

static void secret_over_maximum_length_is_rejected(void **state)
{
	char text[SECRET_MAX + 1];
	struct secret secret;

	memset(text, 'x', sizeof(text));
	assert_int_equal(secret_parse(text, SECRET_MAX, 0, &secret, NULL), 0);
	assert_int_equal(secret.length, SECRET_MAX);
	assert_int_equal(secret_parse(text, SECRET_MAX + 1, 0, &secret, NULL), -EINVAL);
	assert_int_equal(secret.length, 0);
}

struct dir {
	char path[40];
	char key[64];
	char file[64];
};

static int make_dir(void **state)
{
	struct dir *dir = calloc(1, sizeof(*dir));

	strcpy(dir->path, "/tmp/pathd-test-XXXXXX");
	if (!mkdtemp(dir->path))
		return -1;
	snprintf(dir->key, sizeof(dir->key), "%s/secret.key", dir->path);
	snprintf(dir->file, sizeof(dir->file), "%s/file", dir->path);
	*state = dir;
	return 0;
}

static int remove_dir(void **state)
{
	struct dir *dir = *state;

	unlink(dir->key);
	unlink(dir->file);
	rmdir(dir->path);
	free(dir);
	return 0;
}

static void write_file(const char *path, const char *bytes, size_t length, mode_t mode)
{
	const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	assert_true(fd >= 0);
	assert_int_equal(write(fd, bytes, length), length);
	assert_int_equal(fchmod(fd, mode), 0);
	close(fd);
}

static void secret_file_must_not_be_world_readable(void **state)
{
	const struct dir *dir = *state;
	struct secret secret;
	struct fault fault = { 0 };

	write_file(dir->file, "abcdefghijkl\n", 13, 0640);
	assert_int_equal(secret_read_file(dir->file, 0, &secret, &fault), 0);
	assert_int_equal(secret.length, 12);
	write_file(dir->file, "abcdefghijkl\n", 13, 0644);
	assert_int_equal(secret_read_file(dir->file, 0, &secret, &fault), -EPERM);
	assert_int_equal(secret.length, 0);
	assert_int_equal(secret_read_file("/nonexistent", 0, &secret, &fault), -ENOENT);
}

static void sealed_secret_round_trips_and_detects_tampering(void **state)
{
	const struct dir *dir = *state;
	cleanup(secret_key_freep) struct secret_key *key = NULL;
	cleanup(secret_key_freep) struct secret_key *again = NULL;
	struct secret secret = { "abcdefghijkl", 12 };
	struct secret opened;
	struct secret_sealed sealed;
	struct secret_sealed second;
	struct secret_sealed none = { 0 };
	struct fault fault = { 0 };
	struct stat status;

	assert_int_equal(secret_key_open(dir->path, &key, &fault), 0);
	assert_int_equal(stat(dir->key, &status), 0);
	assert_int_equal(status.st_mode & 07777, 0600);
	assert_int_equal(secret_seal(key, &secret, &sealed, &fault), 0);
	assert_int_equal(secret_seal(key, &secret, &second, &fault), 0);
	assert_memory_not_equal(sealed.bytes, secret.bytes, secret.length);
	assert_memory_not_equal(sealed.nonce, second.nonce, sizeof(sealed.nonce));

	/* A restarted daemon loads the same key. */
	assert_int_equal(secret_key_open(dir->path, &again, &fault), 0);
	assert_int_equal(secret_unseal(again, &sealed, &opened, &fault), 0);
	assert_true(secret_equal(&opened, &secret));
	assert_int_equal(secret_unseal(again, &none, &opened, &fault), 0);
	assert_int_equal(opened.length, 0);

	sealed.bytes[0] ^= 1;
	assert_int_equal(secret_unseal(key, &sealed, &opened, &fault), -EBADMSG);
	assert_int_equal(opened.length, 0);
	secret_wipe(&secret);
	for (size_t i = 0; i < sizeof(secret.bytes); i++)
		assert_int_equal(secret.bytes[i], 0);
}

/*
 * Another AES-256-GCM implementation encrypted this secret. Existing databases must remain readable
 * if the crypto library changes.
 */
static void secret_from_other_aes_implementation_is_unsealed(void **state)
{
	static const uint8_t key_bytes[32] = { 0,  1,  2,  3,  4,  5,  6,  7,  8,  9,  10,
					       11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21,
					       22, 23, 24, 25, 26, 27, 28, 29, 30, 31 };
	const struct dir *dir = *state;
	const struct secret_sealed sealed = {
		.nonce = { 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11 },
		.tag = { 0xee, 0x1e, 0x2e, 0xf4, 0x6b, 0xd3, 0xcc, 0xd6, 0xce, 0xd8, 0x21, 0x92,
			 0x95, 0x5e, 0x29, 0x06 },
		.bytes = "\x24\x6d\xa4\x69\xa0\x86\xb6\x36\xe5\x2e\xe5\xf8\xd4",
		.length = 13,
	};
	const struct secret secret = { "correct-horse", 13 };
	cleanup(secret_key_freep) struct secret_key *key = NULL;
	struct fault fault = { 0 };
	struct secret opened;

	write_file(dir->key, (const char *)key_bytes, sizeof(key_bytes), 0600);
	assert_int_equal(secret_key_open(dir->path, &key, &fault), 0);
	assert_int_equal(secret_unseal(key, &sealed, &opened, &fault), 0);
	assert_true(secret_equal(&opened, &secret));
}

static void key_file_with_wrong_mode_or_size_is_rejected(void **state)
{
	const struct dir *dir = *state;
	struct secret_key *key = NULL;
	struct fault fault = { 0 };
	static const char bytes[33];

	write_file(dir->key, bytes, 32, 0640);
	assert_int_equal(secret_key_open(dir->path, &key, &fault), -EPERM);
	write_file(dir->key, bytes, 31, 0600);
	assert_int_equal(secret_key_open(dir->path, &key, &fault), -EUCLEAN);
	write_file(dir->key, bytes, 33, 0600);
	assert_int_equal(secret_key_open(dir->path, &key, &fault), -EUCLEAN);
	assert_null(key);
}

static void comparison_checks_bytes_and_length(void **state)
{
	const struct secret a = { "abcdefghijkl", 12 };
	const struct secret b = { "abcdefghijkm", 12 };
	const struct secret c = { "abcdefghijkl", 11 };

	assert_true(secret_equal(&a, &a));
	assert_false(secret_equal(&a, &b));
	assert_false(secret_equal(&a, &c));
}

int main(void)
{
	static const struct CMUnitTest others[] = {
		cmocka_unit_test(secret_over_maximum_length_is_rejected),
		cmocka_unit_test(comparison_checks_bytes_and_length),
		cmocka_unit_test_setup_teardown(secret_file_must_not_be_world_readable, make_dir,
						remove_dir),
		cmocka_unit_test_setup_teardown(sealed_secret_round_trips_and_detects_tampering,
						make_dir, remove_dir),
		cmocka_unit_test_setup_teardown(secret_from_other_aes_implementation_is_unsealed,
						make_dir, remove_dir),
		cmocka_unit_test_setup_teardown(key_file_with_wrong_mode_or_size_is_rejected,
						make_dir, remove_dir),
	};
	struct CMUnitTest tests[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("secret parsing", tests, NULL, NULL) +
	       cmocka_run_group_tests_name("secret storage", others, NULL, NULL);
}
