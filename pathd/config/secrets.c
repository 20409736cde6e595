/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "secrets.h"

#include <errno.h>
#include <fcntl.h>
#include <nettle/gcm.h>
#include <nettle/memops.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "base/hex.h"
#include "pathd/nettle-digest.h"
#include "util/shortage.h"

#define INPUT_MAX (2 + 2 * SECRET_MAX + 2) /* 0x, hex, CRLF */
#define KEY_BYTES 32

struct secret_key {
	uint8_t bytes[KEY_BYTES];
};

void secret_wipe(struct secret *secret)
{
	explicit_bzero(secret, sizeof(*secret));
}

bool secret_equal(const struct secret *a, const struct secret *b)
{
	return a->length == b->length && memeql_sec(a->bytes, b->bytes, a->length);
}

/* ---- reading ---- */

static int parse_hex(const char *text, size_t length, struct secret *out, struct fault *fault)
{
	if (length % 2 != 0)
		return fault_set(fault, -EINVAL, "has an odd number of hex digits after 0x");
	if (length / 2 > SECRET_MAX)
		return fault_set(fault, -EINVAL, "is longer than %u bytes", SECRET_MAX);
	for (size_t i = 0; i < length; i++) {
		const int digit = hex_digit(text[i]);

		if (digit < 0)
			return fault_set(fault, -EINVAL, "has non-hexadecimal characters after 0x");
		out->bytes[i / 2] = (uint8_t)(out->bytes[i / 2] << 4 | digit);
	}
	out->length = (uint8_t)(length / 2);
	return 0;
}

static int parse_text(const char *text, size_t length, struct secret *out, struct fault *fault)
{
	if (length > SECRET_MAX)
		return fault_set(fault, -EINVAL, "is longer than %u bytes", SECRET_MAX);
	if (memchr(text, '\0', length) || memchr(text, '\n', length))
		return fault_set(fault, -EINVAL,
				 "must be one line of text, or 0x followed by hex digits");
	memcpy(out->bytes, text, length);
	out->length = (uint8_t)length;
	return 0;
}

static int check_length(const struct secret *secret, unsigned int exceptions, struct fault *fault)
{
	const unsigned int missing = iscsi_chap_required_exception(secret->length) & ~exceptions;

	if (secret->length == 0)
		return fault_set(fault, -EINVAL, "is empty");
	if (missing == ISCSI_CHAP_ALLOW_SHORT_SECRET)
		return fault_set(fault, -EINVAL,
				 "is shorter than %u bytes; set allow-short-secret in [chap] "
				 "to accept it",
				 ISCSI_CHAP_SECRET_MIN);
	return 0;
}

int secret_parse(const char *text, size_t length, unsigned int exceptions, struct secret *out,
		 struct fault *fault)
{
	int result;

	secret_wipe(out);
	if (length > 0 && text[length - 1] == '\n')
		length--;
	if (length > 0 && text[length - 1] == '\r')
		length--;
	if (length >= 2 && text[0] == '0' && (text[1] == 'x' || text[1] == 'X'))
		result = parse_hex(text + 2, length - 2, out, fault);
	else
		result = parse_text(text, length, out, fault);
	if (result == 0)
		result = check_length(out, exceptions, fault);
	if (result < 0)
		secret_wipe(out);
	return result;
}

/* Read until end of file or @size bytes. Returns the byte count or a negative errno. */
static ssize_t read_all(int fd, char *bytes, size_t size)
{
	size_t have = 0;

	while (have < size) {
		const ssize_t got = read(fd, bytes + have, size - have);

		if (got < 0 && errno == EINTR)
			continue;
		if (got < 0)
			return -errno;
		if (got == 0)
			break;
		have += (size_t)got;
	}
	return (ssize_t)have;
}

int secret_read_fd(int fd, unsigned int exceptions, struct secret *out, struct fault *fault)
{
	char text[INPUT_MAX + 1];
	const ssize_t length = read_all(fd, text, sizeof(text));
	int result;

	secret_wipe(out);
	if (length < 0)
		result = fault_set(fault, (int)length, "cannot be read: %s",
				   strerror((int)-length));
	else
		result = secret_parse(text, (size_t)length, exceptions, out, fault);
	explicit_bzero(text, sizeof(text));
	return result;
}

/* ProtectHome= and PrivateTmp= of pathd.service make a file there look missing or forbidden. */
static int fail_to_open(const char *path, int error, struct fault *fault)
{
	static const char *const hidden[] = { "/root/", "/home/", "/run/user/", "/tmp/",
					      "/var/tmp/" };

	for (size_t i = 0; i < ARRAY_SIZE(hidden); i++)
		if (strncmp(path, hidden[i], strlen(hidden[i])) == 0)
			return fault_set(fault, -error,
					 "cannot open %s: %s; pathd.service cannot see %s, so keep "
					 "the file in /etc/pathd",
					 path, strerror(error), hidden[i]);
	return fault_set(fault, -error, "cannot open %s: %s", path, strerror(error));
}

int secret_read_file(const char *path, unsigned int exceptions, struct secret *out,
		     struct fault *fault)
{
	cleanup(closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
	struct fault own = { 0 };
	struct stat status;

	secret_wipe(out);
	if (fd < 0 || fstat(fd, &status) < 0)
		return fail_to_open(path, errno, fault);
	if (S_ISREG(status.st_mode) && (status.st_mode & (S_IROTH | S_IWOTH)))
		return fault_set(
			fault, -EPERM,
			"%s: a secret file must not be world-readable or world-writable; fix it "
			"with chmod o=",
			path);
	if (secret_read_fd(fd, exceptions, out, &own) < 0)
		return fault_set(fault, own.code, "the secret in %s %s", path, own.text);
	return 0;
}

/* ---- memory excluded from core dumps ---- */

void *secret_memory_new(size_t size)
{
	void *memory = SHORTAGE_RETRY(MAP_FAILED, mmap(NULL, size, PROT_READ | PROT_WRITE,
						       MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));

	if (memory == MAP_FAILED)
		return NULL;
	if (madvise(memory, size, MADV_DONTDUMP) < 0) {
		munmap(memory, size);
		return NULL;
	}
	return memory;
}

void secret_memory_free(void *memory, size_t size)
{
	if (memory)
		munmap(memory, size); /* the kernel zeroes pages before it reuses them */
}

/* ---- the key ---- */

void secret_key_free(struct secret_key *key)
{
	secret_memory_free(key, sizeof(*key));
}

void secret_key_freep(struct secret_key **key)
{
	secret_key_free(*key);
}

static int load_key(int fd, const char *path, struct secret_key *key, struct fault *fault)
{
	uint8_t surplus;
	struct stat status;

	if (fstat(fd, &status) < 0)
		return fault_set(fault, -errno, "cannot stat %s: %s", path, strerror(errno));
	if (status.st_mode & (S_IRWXG | S_IRWXO))
		return fault_set(fault, -EPERM, "%s: has mode %04o; must be 0600", path,
				 status.st_mode & 07777);
	if (read_all(fd, (char *)key->bytes, KEY_BYTES) != KEY_BYTES ||
	    read_all(fd, (char *)&surplus, 1) != 0)
		return fault_set(fault, -EUCLEAN,
				 "%s: this key for the stored secrets must contain exactly %u "
				 "bytes; restore it, or remove it and set the secrets again",
				 path, KEY_BYTES);
	return 0;
}

static int write_key(int fd, const struct secret_key *key)
{
	if (write(fd, key->bytes, KEY_BYTES) != KEY_BYTES)
		return -EIO;
	return fsync(fd) < 0 ? -errno : 0;
}

/* Write to a temporary file and rename it, so that a partial key file never exists. */
static int make_key(int directory, const char *path, struct secret_key *key, struct fault *fault)
{
	static const char temporary[] = "secret.key.new";
	cleanup(closep) int fd = -1;
	int result;

	if (getentropy(key->bytes, KEY_BYTES) < 0)
		return fault_set(fault, -EIO, "cannot create %s: no random data available", path);
	fd = openat(directory, temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW,
		    0600);
	if (fd < 0)
		return fault_set(fault, -errno, "cannot create %s: %s", path, strerror(errno));
	result = fchmod(fd, 0600) < 0 ? -errno : write_key(fd, key);
	if (result == 0 &&
	    (renameat(directory, temporary, directory, "secret.key") < 0 || fsync(directory) < 0))
		result = -errno;
	if (result < 0)
		return fault_set(fault, result, "cannot write %s: %s", path, strerror(-result));
	return 0;
}

int secret_key_open(const char *state_dir, struct secret_key **out, struct fault *fault)
{
	cleanup(secret_key_freep) struct secret_key *key = NULL;
	cleanup(closep) int directory = -1;
	cleanup(closep) int fd = -1;
	char path[512];
	int result;

	snprintf(path, sizeof(path), "%s/secret.key", state_dir);
	key = secret_memory_new(sizeof(*key));
	if (!key)
		return fault_set(fault, -ENOMEM, "out of memory");
	directory = open(state_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (directory < 0)
		return fault_set(fault, -errno, "cannot open %s: %s", state_dir, strerror(errno));
	fd = openat(directory, "secret.key", O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0 && errno != ENOENT)
		return fault_set(fault, -errno, "cannot open %s: %s", path, strerror(errno));
	result = fd < 0 ? make_key(directory, path, key, fault) : load_key(fd, path, key, fault);
	if (result < 0)
		return result;
	*out = take(key);
	return 0;
}

/* ---- sealing ---- */

/* AES-256 in Galois/counter mode. */
static void start_cipher(struct gcm_aes256_ctx *cipher, const struct secret_key *key,
			 const struct secret_sealed *sealed)
{
	gcm_aes256_set_key(cipher, key->bytes);
	gcm_aes256_set_iv(cipher, sizeof(sealed->nonce), sealed->nonce);
}

int secret_seal(const struct secret_key *key, const struct secret *secret,
		struct secret_sealed *out, struct fault *fault)
{
	struct secret_sealed sealed = { .length = secret->length };
	struct gcm_aes256_ctx cipher;

	if (getentropy(sealed.nonce, sizeof(sealed.nonce)) < 0)
		return fault_set(fault, -EIO,
				 "cannot encrypt the secret: no random data available");
	start_cipher(&cipher, key, &sealed);
	gcm_aes256_encrypt(&cipher, secret->length, sealed.bytes, secret->bytes);
	FULL_DIGEST(gcm_aes256_digest, &cipher, sizeof(sealed.tag), sealed.tag);
	explicit_bzero(&cipher, sizeof(cipher));
	*out = sealed;
	return 0;
}

int secret_unseal(const struct secret_key *key, const struct secret_sealed *sealed,
		  struct secret *out, struct fault *fault)
{
	struct gcm_aes256_ctx cipher;
	uint8_t tag[sizeof(sealed->tag)];

	secret_wipe(out);
	if (sealed->length == 0)
		return 0;
	start_cipher(&cipher, key, sealed);
	gcm_aes256_decrypt(&cipher, sealed->length, out->bytes, sealed->bytes);
	FULL_DIGEST(gcm_aes256_digest, &cipher, sizeof(tag), tag);
	explicit_bzero(&cipher, sizeof(cipher));
	if (!memeql_sec(tag, sealed->tag, sizeof(tag))) {
		secret_wipe(out);
		return fault_set(fault, -EBADMSG,
				 "cannot decrypt the stored secret with the current "
				 "secret.key; set the secret again");
	}
	out->length = sealed->length;
	return 0;
}

bool secret_same(const struct secret_key *key, const struct secret_sealed *a,
		 const struct secret_sealed *b)
{
	cleanup(secret_wipe) struct secret first = { 0 };
	cleanup(secret_wipe) struct secret second = { 0 };

	return secret_unseal(key, a, &first, NULL) == 0 &&
	       secret_unseal(key, b, &second, NULL) == 0 && secret_equal(&first, &second);
}
