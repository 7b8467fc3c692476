/* keyed: the keys of one compacted log, at the members of the fixture's cluster. */
#ifndef CLOG_TESTS_CLUSTER_KEYS_KEYED_H
#define CLOG_TESTS_CLUSTER_KEYS_KEYED_H

#include "service/keys.h"
#include "tests/cluster/many.h"

extern uint32_t keyed_log;

#define TEXT(text) ((struct service_bytes){text, (uint32_t)strlen(text)})

/* Founds a cluster of so many members, and makes the log. */
void keyed_found(size_t count);

/* A change, and how often it was answered. */
struct changed {
	struct service_key_change change;
	unsigned answers;
};
void keyed_begin(size_t at, struct changed *changed, struct service_key_change change);
/* Wait for the answer: the offset, or the error. */
int64_t keyed_answer(struct changed *changed);
int64_t keyed_change(size_t at, struct service_key_change change);
#define CHANGE(at, ACTION, name, ...)                                                                                  \
	keyed_change(at, (struct service_key_change){.action = SERVICE_KEY_##ACTION, .key = TEXT(name), __VA_ARGS__})
/* Without a condition, and with success. A value of NULL removes the key. */
uint64_t keyed_put(size_t at, const char *key, const char *value);
/* Appends in one batch a record of that size for each of the keys k<first> and up. Its bytes are all `fill`. */
void keyed_put_many(size_t at, unsigned first, unsigned count, uint32_t size, char fill);

/* Asserts a key's value by a fresh read; NULL: there is none. */
void keyed_expect(size_t at, const char *key, const char *value);
/* Asserts what reads with `kept` give from the log's start on, as in "0:a=1 3:b 4:=x": offset, key and value. */
void keyed_expect_records(size_t at, const char *expected);
/* Asks for a pass, and waits until it is over. Returns the cut, or the error. */
int64_t keyed_compact(size_t at);
/* Sets several.filter so that followers get entries one by one, and none after this one. */
void keyed_send_up_to(uint64_t entry);
/* Creates a reader of the log, and returns its id. */
uint32_t keyed_add_reader(const char *name, uint64_t offset);

#endif
