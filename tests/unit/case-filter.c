/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Every unit test program links this. With CMOCKA_TEST_FILTER=PATTERN, it runs only the cases whose
 * name matches. The pattern can contain * and ?.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

__attribute__((constructor)) static void select_cases(void)
{
	const char *pattern = getenv("CMOCKA_TEST_FILTER");

	if (pattern)
		cmocka_set_test_filter(pattern);
}
