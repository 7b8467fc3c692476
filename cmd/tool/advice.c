#include "cmd/tool/advice.h"

#include "base/error/advice.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/remote.h"

#include <string.h>

#define LOG "{log}"
#define COMMAND "{command}"

/* Replaces the placeholder in the text, and returns whether it has one. */
static bool fill_in(struct clog_error *advice, const char *placeholder, const char *prefix, const char *word)
{
	const char *const at = strstr(advice->text, placeholder);
	if (at != NULL)
		clog_error_set(advice, 0, "%.*s%s%s%s", (int)(at - advice->text), advice->text, prefix, word,
		               at + strlen(placeholder));
	return at != NULL;
}

void advice_add(struct clog_error *err)
{
	const char *const usual = refusal_row(err->refusal)->advice;
	const char *const log = remote_log_name();
	struct clog_error advice;
	if (usual == NULL)
		return;
	clog_error_set(&advice, 0, "%s", usual);
	fill_in(&advice, COMMAND, clog_command[0] != '\0' ? " " : "", clog_command);
	if (fill_in(&advice, LOG, "", log[0] != '\0' ? log : SERVICE_DEFAULT_LOG_NAME) && log[0] == '\0')
		clog_error_set(&advice, 0, "%s (this is the default log; name another with --log)", advice.text);
	clog_error_advise(err, err->code, advice.text);
}
