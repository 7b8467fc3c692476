#include "client/older.h"

#include <errno.h>
#include <fnmatch.h>

/* Released servers never change, so neither does this list. It has the causes that the client cannot find by itself.
 * A * stands only where the server puts a name, and the first row that matches applies. */
static const struct {
	int error;
	enum refusal refusal;
	const char *pattern;
} rows[] = {
	{EACCES, REFUSAL_NO_CREDENTIALS, "authentication required: *"},
	{EACCES, REFUSAL_BAD_TOKEN, "invalid token: *"},
	{EACCES, REFUSAL_BAD_TOKEN, "*, because it was revoked"},
	{EACCES, REFUSAL_TOKEN_LACKS_RIGHT, "*the token '*' lacks the right *"},
	{EACCES, REFUSAL_TOKEN_LACKS_RIGHT, "*the token '*' has no rights*"},
	{EACCES, REFUSAL_BAD_TOKEN, "the token *"},
	{EACCES, REFUSAL_PERMISSION_DENIED, "*; *"}, /* a local or anonymous user gets the server's advice */
	{EACCES, REFUSAL_RIGHT_MISSING, "* lacks the right *"},
	{EACCES, REFUSAL_RIGHT_MISSING, "* has no rights*"},
	{EAGAIN, REFUSAL_NOT_READY, "this member has not loaded *"},
	{EAGAIN, REFUSAL_LIMIT_REACHED, "* uses the most"},
	{EINVAL, REFUSAL_OFFSET_PAST_END, "the offset is past the end of the log"},
	{EINVAL, REFUSAL_OFFSET_PAST_END, "the log has no record at that offset yet"},
	{EINVAL, REFUSAL_FEWER_PARTITIONS, "*the topic already has * partitions, and the number cannot be reduced"},
	{ENOENT, REFUSAL_NO_SUCH_TOPIC, "the topic '*' does not exist"},
	{ENOENT, REFUSAL_NO_SUCH_GROUP, "the topic '*' has no group '*'"},
	{EBUSY, REFUSAL_GROUP_ACTIVE, "*the group '*' is active; *"},
	{EIDRM, REFUSAL_NO_SUCH_LOG, "the log '*' does not exist"},
	{EIDRM, REFUSAL_NO_SUCH_READER, "the log '*' has no reader '*'"},
	{EIDRM, REFUSAL_READER_REMOVED, "the reader was removed"},
	{ENOSPC, REFUSAL_SETTINGS_FULL, "too many cluster settings, *"},
	{ESHUTDOWN, REFUSAL_MEMBER_REMOVED, "this member was removed from the cluster"},
};

enum refusal older_refusal(int code, const char *sentence)
{
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
		if (rows[i].error == -code && fnmatch(rows[i].pattern, sentence, 0) == 0)
			return rows[i].refusal;
	return REFUSAL_NONE;
}
