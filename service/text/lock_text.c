#include "service/text/lock_text.h"

#include "base/json_out/json_out.h"
#include "service/text/key_name.h"
#include "service/text/reader_text.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#define NAME_SIZE (3 * SERVICE_LOCK_KEY_MAX + 1)

static_assert(NAME_SIZE + sizeof(struct service_holder_words) + SERVICE_MACHINE_SIZE + 120 <= SERVICE_LOCK_TEXT_SIZE,
              "the other fields and all their names take at most 120 bytes");

static const char *const state_names[] = {
	[SERVICE_LOCK_WAITING] = "waiting", [SERVICE_LOCK_HELD] = "held", [SERVICE_LOCK_OVER] = "lost"};

size_t service_lock_rows(const struct service_command *command)
{
	return command->lock_count < SERVICE_LOCK_ROWS_MAX ? (size_t)command->lock_count : SERVICE_LOCK_ROWS_MAX;
}

static struct service_holder_words words_of(struct service *service, const struct service_lock_row *row,
                                            char name[NAME_SIZE])
{
	const struct service_holder holder = {.member = row->member, .since_ns = row->since_ns, .worker = row->holder};
	service_key_name_escape((struct service_bytes){row->key, row->key_size}, name, NAME_SIZE);
	return service_holder_words(service, &holder);
}

size_t service_lock_print(struct service *service, const struct service_lock_row *row,
                          char text[SERVICE_LOCK_TEXT_SIZE])
{
	char name[NAME_SIZE];
	const struct service_holder_words words = words_of(service, row, name);
	return (size_t)snprintf(text, SERVICE_LOCK_TEXT_SIZE,
	                        "mode=%s state=%s member=%s%s%s user=%s pid=%" PRIu32 " since=%s key=%s",
	                        service_lock_mode_name(row->mode), state_names[row->state], words.member,
	                        row->machine[0] != '\0' ? ",machine=" : "", row->machine, words.worker, row->holder.pid,
	                        words.since, name);
}

void service_lock_json(struct json_out *json, struct service *service, const struct service_lock_row *row)
{
	char name[NAME_SIZE];
	const struct service_holder_words words = words_of(service, row, name);
	json_out_object(json, NULL);
	json_out_string(json, "name", name);
	json_out_string(json, "mode", service_lock_mode_name(row->mode));
	json_out_string(json, "state", state_names[row->state]);
	json_out_string(json, "member", words.member);
	json_out_string(json, "user", words.worker);
	json_out_number(json, "pid", row->holder.pid);
	json_out_string(json, "since", words.since);
	if (row->machine[0] != '\0')
		json_out_string(json, "machine", row->machine);
	json_out_end(json);
}

size_t service_locks_omitted_print(const struct service_command *command, char text[SERVICE_LOCK_TEXT_SIZE])
{
	const uint64_t omitted = command->lock_count - service_lock_rows(command);
	text[0] = '\0';
	return omitted == 0 ? 0 : (size_t)snprintf(text, SERVICE_LOCK_TEXT_SIZE, "omitted=%" PRIu64, omitted);
}
