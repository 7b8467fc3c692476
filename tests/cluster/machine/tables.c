#include "tests/cluster/machine/tables.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/disk/allocation.h"

struct catalog tables[2];
uint64_t tables_entry;
bool tables_lack_memory;
unsigned tables_shortages;

static unsigned char bytes[CATALOG_SIZE_MAX], again[CATALOG_SIZE_MAX];

static size_t expect_same(void)
{
	const size_t size = catalog_encode(&tables[0], bytes);
	assert_int_equal(catalog_encode(&tables[1], again), size);
	assert_true(memcmp(bytes, again, size) == 0);
	return size;
}

static int apply(struct catalog_change change)
{
	int rc = -ENOMEM;
	change.header.entry = ++tables_entry;
	change.header.time_ns = 1000 * tables_entry;
	change.header.extended = true;
	for (unsigned nth = 1; rc == -ENOMEM; nth++) {
		allocation_fail(tables_lack_memory ? nth : 0);
		rc = catalog_apply(&tables[0], &change);
		assert_true(rc != -ENOMEM || allocation_fired());
		allocation_fail(0);
		tables_shortages += rc == -ENOMEM;
		if (rc != 0)
			expect_same();
	}
	assert_int_equal(catalog_apply(&tables[1], &change), rc);
	return rc;
}

int tables_command(struct control control)
{
	static unsigned char code[CONTROL_SIZE_MAX];
	control.key_size = control.key == NULL ? 0 : strlen(control.key);
	return apply((struct catalog_change){{.type = LOG_CONTROL}, code, control_encode(&control, code)});
}

int tables_append(uint32_t log, uint32_t count, struct marks_change aside)
{
	const struct service_log *to = &catalog_known(&tables[0], log)->log;
	const struct log_run run = {log, count, count, to->next_offset, to->stream_end};
	return apply((struct catalog_change){{.type = LOG_RECORDS}, &run, sizeof run, aside});
}

int tables_marks(enum control_type type, const struct marks_change *changes, size_t count)
{
	static unsigned char rows[SERVICE_VALUE_SIZE_MAX];
	const size_t size = type == CONTROL_OUTCOMES ? CONTROL_OUTCOME_SIZE : CONTROL_MARK_SIZE;
	for (size_t i = 0; i < count; i++) {
		const struct marks_change row = marks_swap(changes[i]);
		memcpy(rows + i * size, &row, size);
	}
	return tables_command((struct control){type, .value = rows, .value_size = count * size});
}

void tables_found(unsigned level, uint64_t records, uint32_t readers)
{
	tables_finish(NULL);
	assert_int_equal(TABLES(LEVEL, .offset = 0), 0);
	assert_int_equal(TABLES(RAISE, .level = level), 0);
	assert_int_equal(TABLES(CREATE_LOG, .log = TABLES_LOG, .key = "jobs"), 0);
	for (int i = 0; i < 2; i++) {
		struct service_log *log = &catalog_known(&tables[i], TABLES_LOG)->log;
		log->next_offset = log->stream_end = records;
	}
	for (uint32_t id = 1; id <= readers; id++) {
		const struct readers_place place = readers_swap(
			(struct readers_place){id, READERS_SET, READERS_WORKERS, 1, 0});
		char name[16];
		snprintf(name, sizeof name, "r%u", id);
		assert_int_equal(TABLES(CREATE_READER, .log = TABLES_LOG, .reader = id, .key = name), 0);
		assert_int_equal(TABLES(PLACES, .value = &place, .value_size = sizeof place), 0);
	}
}

int tables_finish(void **state)
{
	catalog_finish(&tables[0]);
	catalog_finish(&tables[1]);
	tables_lack_memory = false;
	tables_shortages = 0;
	return 0;
}

struct readers_row *tables_reader(uint32_t id)
{
	struct readers_row *row = readers_row(&tables[0].readers, id);
	assert_non_null(row);
	return row;
}

size_t tables_reload(void)
{
	const size_t size = expect_same();
	catalog_finish(&tables[1]);
	assert_int_equal(catalog_decode(&tables[1], bytes, size), 0);
	assert_int_equal(tables[1].readers.shared_marks, tables[0].readers.shared_marks);
	assert_int_equal(tables[1].readers.ranges_size, tables[0].readers.ranges_size);
	return expect_same();
}

static bool decodes(size_t size)
{
	struct catalog decoded = {0};
	const bool right = catalog_decode(&decoded, bytes, size) == 0;
	assert_int_equal(catalog_encode(&decoded, again), right ? size : 0);
	assert_true(!right || memcmp(bytes, again, size) == 0);
	catalog_finish(&decoded);
	return right;
}

void tables_damage(void)
{
	const size_t size = expect_same();
	for (size_t cut = 1; cut <= size + 1; cut++)
		assert_int_equal(decodes(cut), cut == size);
	for (size_t bit = 0; bit < 8 * size; bit++) {
		bytes[bit / 8] ^= (unsigned char)(1U << bit % 8);
		decodes(size);
		bytes[bit / 8] ^= (unsigned char)(1U << bit % 8);
	}
}
