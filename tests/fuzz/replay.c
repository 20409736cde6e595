// SPDX-License-Identifier: LGPL-2.1-or-later
/*
 * A deterministic driver for the fuzzers that needs no libFuzzer:
 *   fuzz-NAME [-runs=N] [-seed=N] [-exact_artifact_path=FILE] INPUT...
 * It runs each input, and then N random mutations of the inputs. The options have the same names as
 * libFuzzer's. The input that is running is stored in FILE, so that it is still there after a crash.
 */
#include <err.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define INPUT_BYTES_MAX (1 << 20)
#define EDITS_MAX 8
#define EDIT_BYTES_MAX 64

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
__attribute__((weak)) int LLVMFuzzerInitialize(int *argc, char ***argv);

static uint8_t input[INPUT_BYTES_MAX + EDITS_MAX * EDIT_BYTES_MAX];
static unsigned short random_state[3];
static int artifact_fd = -1;

static size_t random_below(size_t limit)
{
	return (size_t)nrand48(random_state) % limit;
}

static size_t load(const char *path)
{
	const int fd = open(path, O_RDONLY);
	const ssize_t size = fd < 0 ? -1 : read(fd, input, INPUT_BYTES_MAX);

	if (size < 0)
		err(2, "cannot read %s", path);
	close(fd);
	return (size_t)size;
}

/* Applies one random edit to the input and returns its new size. */
static size_t edit(size_t size)
{
	const size_t at = random_below(size + 1);
	size_t bytes = 1 + random_below(EDIT_BYTES_MAX);

	switch (at == size ? 0 : random_below(5)) {
	case 0:
		memmove(input + at + bytes, input + at, size - at);
		for (size_t i = 0; i < bytes; i++)
			input[at + i] = (uint8_t)random_below(256);
		return size + bytes;
	case 1:
		if (bytes > size - at)
			bytes = size - at;
		memmove(input + at, input + at + bytes, size - at - bytes);
		return size - bytes;
	case 2:
		input[at] ^= (uint8_t)(1u << random_below(8));
		return size;
	case 3:
		input[at] = random_below(2) ? 0xff : 0;
		return size;
	default:
		input[at] = (uint8_t)random_below(256);
		return size;
	}
}

/* The copy has exactly the input's size, so that AddressSanitizer detects a read past its end. */
static void run(size_t size)
{
	uint8_t *copy = malloc(size);

	if (!copy)
		err(2, "cannot copy an input of %zu bytes", size);
	if (artifact_fd >= 0 &&
	    (pwrite(artifact_fd, input, size, 0) < 0 || ftruncate(artifact_fd, (off_t)size) < 0))
		err(2, "cannot store the current input");
	memcpy(copy, input, size);
	LLVMFuzzerTestOneInput(copy, size);
	free(copy);
}

int main(int argc, char **argv)
{
	static const char artifact_option[] = "-exact_artifact_path=";
	unsigned int runs = 0, seed = 1;
	int first;

	if (LLVMFuzzerInitialize)
		LLVMFuzzerInitialize(&argc, &argv);
	for (first = 1; first < argc && argv[first][0] == '-'; first++) {
		const char *option = argv[first];

		if (strncmp(option, artifact_option, strlen(artifact_option)) == 0) {
			artifact_fd = creat(option + strlen(artifact_option), 0644);
			if (artifact_fd < 0)
				err(2, "cannot create the file given by %s", option);
		} else if (sscanf(option, "-runs=%u", &runs) != 1 &&
			   sscanf(option, "-seed=%u", &seed) != 1) {
			errx(2, "unknown option %s", option);
		}
	}
	if (first == argc)
		errx(2, "specify at least one input file");

	random_state[1] = (unsigned short)seed;
	random_state[2] = (unsigned short)(seed >> 16);
	for (int i = first; i < argc; i++)
		run(load(argv[i]));
	for (unsigned int i = 0; i < runs; i++) {
		size_t size = load(argv[first + (int)random_below((size_t)(argc - first))]);

		for (size_t edits = 1 + random_below(EDITS_MAX); edits > 0; edits--)
			size = edit(size);
		run(size);
	}
	return 0;
}
