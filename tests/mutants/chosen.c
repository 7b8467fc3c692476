/* Linked into a unit test: CLOG_MUTANT names the mutant to switch on, and CLOG_CASE the only case to run. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/mutants/mutants.h"

__attribute__((constructor)) static void choose(void)
{
	const char *name = getenv("CLOG_MUTANT");
	const struct mutant *mutant = name == NULL ? NULL : mutant_find(name);
	if (name != NULL && mutant == NULL) {
		fprintf(stderr, "there is no mutant named %s\n", name);
		exit(2);
	}
	mutant_switch(mutant);
	cmocka_set_test_filter(getenv("CLOG_CASE"));
}
