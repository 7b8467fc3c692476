/* The table of levels, and the sentences that are made from it. */
#include "service/service.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

static const struct service_level levels[] = {
	[1] = {"0.1.0"},
	[2] = {"0.2.0"},
	[3] = {"0.3.0"},
	[4] = {"0.4.0"},
	[5] = {"0.5.0"},
};
static_assert(sizeof levels / sizeof levels[0] == SERVICE_LEVEL_MAX + 1, "each level has a row");
static_assert(sizeof CLOG_VERSION <= SERVICE_VERSION_SIZE, "other members show all of the version");

const struct service_level *service_level(uint64_t level)
{
	return level >= 1 && level <= SERVICE_LEVEL_MAX ? &levels[level] : NULL;
}

void service_version_copy(char to[SERVICE_VERSION_SIZE], const char *from)
{
	static const char safe[] = "0123456789.+~_-abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
	memset(to, 0, SERVICE_VERSION_SIZE);
	for (size_t i = 0; i < SERVICE_VERSION_SIZE - 1 && from[i] != '\0'; i++)
		to[i] = (char)(strchr(safe, from[i]) != NULL ? from[i] : '?');
}

static bool is_too_old(const struct service_member *member, uint64_t level)
{
	return member->level != 0 && member->level < level;
}

/* Writes a sentence that says why this member keeps the cluster from being raised to `level`. Returns text. */
static const char *blame(const struct service_member *member, unsigned level, char text[SERVICE_REASON_SIZE])
{
	if (is_too_old(member, level) && member->state != SERVICE_UNREACHABLE)
		snprintf(text, SERVICE_REASON_SIZE,
		         "member %s runs clog %s, but format level %u requires %s or later; upgrade it", member->name,
		         member->version, level, levels[level].since);
	else if (member->state == SERVICE_LEADER) /* 0.2.0 has level 2, but reaches it only by first use */
		snprintf(text, SERVICE_REASON_SIZE,
		         "the leader (member %s) runs an old version of clog that does not support this command; "
		         "upgrade it",
		         member->name);
	else
		snprintf(text, SERVICE_REASON_SIZE,
		         "member %s is unreachable; start it or remove it (all members must be online to raise the "
		         "format level)",
		         member->name);
	return text;
}

const char *service_level_outlook(struct service *service, char text[SERVICE_LEVEL_TEXT_SIZE])
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	struct service_state state;
	char cause[SERVICE_REASON_SIZE];
	const size_t count = service_members(service, members, SERVICE_MEMBERS_MAX);
	service_state(service, &state);
	if (state.level == 0 || state.level >= SERVICE_LEVEL_MAX)
		return NULL;
	bool known = count > 0;
	for (size_t i = 0; i < count && i < SERVICE_MEMBERS_MAX; i++) {
		if (members[i].state == SERVICE_UNREACHABLE || is_too_old(&members[i], SERVICE_LEVEL_MAX)) {
			snprintf(text, SERVICE_LEVEL_TEXT_SIZE, "cannot be raised to %u: %s", SERVICE_LEVEL_MAX,
			         blame(&members[i], SERVICE_LEVEL_MAX, cause));
			return text;
		}
		known = known && members[i].level != 0;
	}
	snprintf(text, SERVICE_LEVEL_TEXT_SIZE,
	         "can be raised to %u: 'clog cluster raise' enables all features and rules out a downgrade",
	         SERVICE_LEVEL_MAX);
	return known ? text : NULL;
}

const char *service_level_reason(struct service *service, const struct service_command *command, int status, char *text)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	if (service_level(command->level) == NULL) {
		snprintf(text, SERVICE_REASON_SIZE,
		         "unknown format level: clog " CLOG_VERSION " supports levels 1 to %u", SERVICE_LEVEL_MAX);
		return status == -EINVAL ? text : NULL;
	}
	const size_t count = service_members(service, members, SERVICE_MEMBERS_MAX);
	for (size_t i = 0; status == -EPROTONOSUPPORT && i < count && i < SERVICE_MEMBERS_MAX; i++)
		if (members[i].id == command->old_member)
			return blame(&members[i], (unsigned)command->level, text);
	return NULL;
}
