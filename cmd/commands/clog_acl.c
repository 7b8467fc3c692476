/* The access list: who may do what (docs/operate/access.md). */
#include "base/auth/auth.h"
#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/input.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"
#include "cmd/tool/settings.h"
#include "cmd/tool/syntax.h"

#include <errno.h>
#include <string.h>

static int print(void *arg, const struct service_setting *settings, size_t count, struct clog_error *err)
{
	(void)arg;
	const struct service_setting *const list = settings_find(settings, count, AUTH_ACL_KEY);
	if (list == NULL) {
		clog_error_set(err, 0,
		               "no access list is set, so every client with a valid certificate has all rights");
		return CLOG_OK;
	}
	const int status = output_write(list->value, list->size, err);
	return status == CLOG_OK ? output_flush(err) : status;
}

static int print_json(void *arg, const struct service_setting *settings, size_t count, struct clog_error *err)
{
	(void)arg;
	const struct service_setting *const list = settings_find(settings, count, AUTH_ACL_KEY);
	struct json_out json = json_out_begin();
	if (list != NULL)
		json_line_text(&json, "text", list->value, list->size);
	else
		json_out_null(&json, "text");
	return json_line_finish(&json, err) == CLOG_OK ? output_flush(err) : CLOG_FAILED;
}

static int show(const struct target *target, bool json, struct clog_error *err)
{
	struct remote remote;
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	status = settings_read(&remote, json ? print_json : print, NULL, err);
	remote_close(&remote);
	return status;
}

static int write_list(const struct target *target, const char *text, size_t size, bool force, struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_SET, .set = {AUTH_ACL_KEY, text, size, force}};
	struct remote remote;
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	status = settings_command(&remote, &command, err);
	if (status == CLOG_OK)
		report_change("%s the access list", size > 0 ? "set" : "removed");
	remote_close(&remote);
	return status;
}

static int set(const struct target *target, const char *path, bool force, struct clog_error *err)
{
	static char text[AUTH_ACL_SIZE_MAX];
	struct clog_error wrong = {0};
	struct input input;
	const int status = input_open(&input, path, err);
	if (err->refusal == REFUSAL_NO_SUCH_PATH)
		clog_error_advise(
			err, err->code,
			"name a file with all the rules, since it replaces the list; start from 'clog acl show'");
	if (status != CLOG_OK)
		return status;
	const ssize_t size = input_read_all(&input, text, sizeof text, err);
	input_close(&input);
	if (size < 0)
		return CLOG_FAILED;
	if (size > (ssize_t)sizeof text)
		clog_error_set(err, -EMSGSIZE, "%s is too large for an access list (at most %u bytes)", input.name,
		               AUTH_ACL_SIZE_MAX);
	else if (size == 0)
		clog_error_set(err, -EINVAL,
		               "%s is empty; write the rules into it. 'clog acl unset' removes the list, which gives "
		               "every certificate all rights. To deny all access, use "
		               "a file that contains only a comment",
		               input.name);
	else if (auth_acl_check(text, (size_t)size, &wrong) != 0)
		clog_error_wrap(err, &wrong, "%s: %s", input.name, wrong.text);
	else {
		auth_acl_clean(text, (size_t)size);
		return write_list(target, text, (size_t)size, force, err);
	}
	return CLOG_FAILED;
}

int clog_acl(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	bool force = false, json = false;
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_ACL, argc, argv)) != -1;) {
		if (found != OPTION_ACL_FORCE && found != OPTION_ACL_JSON)
			return clog_refuse_option(found, argv, err);
		force = force || found == OPTION_ACL_FORCE;
		json = json || found == OPTION_ACL_JSON;
	}
	const char *const command = optind < argc ? argv[optind] : "";
	const int count = argc - optind;
	if (strcmp(command, "show") == 0 && count == 1)
		return show(target, json, err);
	if (json)
		return clog_refuse(err, "--json works only with 'clog acl show'");
	if (strcmp(command, "set") == 0 && count == 2)
		return set(target, argv[optind + 1], force, err);
	if (strcmp(command, "unset") == 0 && count == 1)
		return write_list(target, NULL, 0, force, err);
	return clog_refuse_as(err, REFUSAL_USAGE_OF_VERBS,
	                      "expected 'show', 'set FILE [--force]' or 'unset [--force]'");
}
