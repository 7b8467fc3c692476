#include "client/older.h"

#include <errno.h>
#include <fnmatch.h>

/* Released servers never change, so neither does this list. It has the causes that the client cannot find by itself.
 * A * stands only where the server puts a name, and the first row that matches applies. */
static const struct {
	int error;
	const char *pattern;
	enum refusal refusal;
} rows[] = {
	{EACCES, "authentication required: *", REFUSAL_NO_CREDENTIALS},
	{EACCES, "invalid token: *", REFUSAL_BAD_TOKEN},
	{EACCES, "*, because it was revoked", REFUSAL_BAD_TOKEN},
	{EACCES, "*the token '*' lacks the right *", REFUSAL_TOKEN_LACKS_RIGHT},
	{EACCES, "*the token '*' has no rights*", REFUSAL_TOKEN_LACKS_RIGHT},
	{EACCES, "the token *", REFUSAL_BAD_TOKEN},
	{EACCES, "*; *", REFUSAL_PERMISSION_DENIED}, /* a local or anonymous user gets the server's advice */
	{EACCES, "* lacks the right *", REFUSAL_RIGHT_MISSING},
	{EACCES, "* has no rights*", REFUSAL_RIGHT_MISSING},
	{EAGAIN, "this member has not loaded *", REFUSAL_NOT_READY},
	{EAGAIN, "* uses the most", REFUSAL_LIMIT_REACHED},
	{EINVAL, "the offset is past the end of the log", REFUSAL_OFFSET_PAST_END},
	{EINVAL, "the log has no record at that offset yet", REFUSAL_OFFSET_PAST_END},
	{EINVAL, "*the topic already has * partitions, and the number cannot be reduced", REFUSAL_FEWER_PARTITIONS},
	{ENOENT, "the topic '*' does not exist", REFUSAL_NO_SUCH_TOPIC},
	{ENOENT, "the topic '*' has no group '*'", REFUSAL_NO_SUCH_GROUP},
	{EBUSY, "*the group '*' is active; *", REFUSAL_GROUP_ACTIVE},
	{EIDRM, "the log '*' does not exist", REFUSAL_NO_SUCH_LOG},
	{EIDRM, "the log '*' has no reader '*'", REFUSAL_NO_SUCH_READER},
	{EIDRM, "the reader was removed", REFUSAL_READER_REMOVED},
	{ENOSPC, "too many cluster settings, *", REFUSAL_SETTINGS_FULL},
	{ESHUTDOWN, "this member was removed from the cluster", REFUSAL_MEMBER_REMOVED},
};

enum refusal older_refusal(int code, const char *sentence)
{
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
		if (rows[i].error == -code && fnmatch(rows[i].pattern, sentence, 0) == 0)
			return rows[i].refusal;
	return REFUSAL_NONE;
}
