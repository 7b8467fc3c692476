/* text: small files that are made when they are asked for. */
#include "fs/private.h"

#include "base/observe/observe.h"
#include "fs/files/readers.h"
#include "service/text/retention.h"
#include "service/gate/gate.h"
#include "service/text/reader_text.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define UNCOUNTED_SIZE 512u /* bytes of a text that is too small for the quota to refuse */

/* An open one: its reader sees one text, however many reads that takes. */
struct text_handle {
	struct handle handle;
	char *text;
	size_t size;
	struct pools_charge charge;
};

__attribute__((format(printf, 3, 4))) static int print(char **text, size_t *size, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	int printed = vasprintf(text, format, args);
	va_end(args);
	if (printed < 0)
		return -ENOMEM;
	*size = (size_t)printed;
	return 0;
}

static int render_number(uint64_t number, char **text, size_t *size)
{
	return print(text, size, "%" PRIu64 "\n", number);
}

static int render_retention(const struct service_log *log, char **text, size_t *size)
{
	const struct retention retention = {.bytes = log->retain_bytes, .time_ns = log->retain_ns, .cap = log->cap};
	char line[RETENTION_TEXT_SIZE];
	retention_print(&retention, line);
	return print(text, size, "%s\n", line);
}

/* Without a principal, the name of the dead-letter log is shown to the mount itself. */
static int render_delivery(struct fs *fs, const struct service_reader *reader, const struct auth_principal *principal,
                           char **text, size_t *size)
{
	struct gate_caller caller;
	struct service_log log;
	char line[SERVICE_READER_TEXT_SIZE], name[SERVICE_LOG_NAME_SIZE] = "";
	if (principal != NULL) {
		gate_init(&caller, "mount", fs->service, fs->auth, principal, NULL);
		gate_dead_letter_name(&caller, &reader->delivery, name);
	} else if (service_log(fs->service, reader->delivery.dead_letter, &log) == 0) {
		memcpy(name, log.name, sizeof log.name);
	}
	service_delivery_print(&reader->delivery, name, line);
	return print(text, size, "%s\n", line);
}

/* Each user has a text of their own. The kernel shares attributes among users, so the file's size is 0. */
static int render_errors(const struct fs *fs, const struct auth_principal *principal, char **text, size_t *size)
{
	if (principal == NULL)
		return print(text, size, "%s", "");
	return refusals_render(&fs->refusals, principal->uid, text, size);
}

static int render_health(const struct fs *fs, const struct auth_principal *principal, char **text, size_t *size)
{
	struct service_health health;
	/* Without a principal, only the text's size is used, and that must suffice for every user. */
	access_health(fs, principal != NULL ? *principal : (struct auth_principal){.kind = AUTH_USER}, &health);
	return print(text, size, "%s\n", health.text);
}

static int render_metrics(struct fs *fs, char **text, size_t *size)
{
	struct service_figure *figures = malloc(SERVICE_FIGURES_MAX * sizeof *figures);
	struct observe_gauge gauges[SERVICE_FIGURES_MAX];
	if (figures == NULL)
		return -ENOMEM;
	size_t count = service_figures(fs->service, figures);
	for (size_t i = 0; i < count; i++)
		gauges[i] = (struct observe_gauge){figures[i].name, figures[i].value, figures[i].label,
		                                   figures[i].text};
	const int rc = observe_render(gauges, count, text, size);
	free(figures);
	return rc;
}

static int render_member(struct fs *fs, uint64_t node, char **text, size_t *size)
{
	static const enum service_member_field fields[NODE_KIND_LIMIT] = {
		[NODE_MEMBER_ID] = SERVICE_FIELD_ID,           [NODE_MEMBER_ADDRESS] = SERVICE_FIELD_ADDRESS,
		[NODE_MEMBER_ROLE] = SERVICE_FIELD_ROLE,       [NODE_MEMBER_STATE] = SERVICE_FIELD_STATE,
		[NODE_MEMBER_VERSION] = SERVICE_FIELD_VERSION, [NODE_MEMBER_MATCH] = SERVICE_FIELD_MATCH,
		[NODE_MEMBER_LAG] = SERVICE_FIELD_LAG};
	char room[SERVICE_FIELD_SIZE];
	struct service_member member;
	int rc = member_by_id(fs, node_number(node), &member);
	if (rc != 0)
		return rc;
	return print(text, size, "%s\n", service_member_field(fs->service, &member, fields[node_kind(node)], room));
}

/* The access list that is in force: empty where there is none. */
struct service_bytes text_list(const struct fs *fs)
{
	struct service_setting settings[SERVICE_SETTINGS_MAX];
	size_t count = service_settings(fs->service, settings, SERVICE_SETTINGS_MAX);
	for (size_t i = 0; i < count && i < SERVICE_SETTINGS_MAX; i++)
		if (strcmp(settings[i].key, AUTH_ACL_KEY) == 0)
			return (struct service_bytes){settings[i].value, (uint32_t)settings[i].size};
	return (struct service_bytes){"", 0};
}

static int render_list(struct fs *fs, char **text, size_t *size)
{
	const struct service_bytes list = text_list(fs);
	return print(text, size, "%.*s", (int)list.size, (const char *)list.data);
}

/* The short texts of status/ and cluster/. */
static int render_cluster(struct fs *fs, uint64_t node, char **text, size_t *size)
{
	struct service_state state;
	service_state(fs->service, &state);
	switch (node_kind(node)) {
	case NODE_VERSION:
		return print(text, size, "%s\n", CLOG_VERSION);
	case NODE_CONFIG:
		return print(text, size, "%s", fs->config);
	case NODE_LEVEL:
		return state.level != 0 ? render_number(state.level, text, size) : print(text, size, "\n");
	case NODE_COMPRESSION:
		return print(text, size, "%s\n", service_compression_name(state.compresses));
	case NODE_IDS:
		return print(text, size, "%s\n",
		             service_ids_print(state.id_window_ms, (char[SERVICE_IDS_TEXT_SIZE]){0}));
	case NODE_TERM:
		return render_number(state.term, text, size);
	case NODE_COMMIT:
		return render_number(state.commit, text, size);
	default:
		return render_member(fs, node, text, size);
	}
}

static int render(struct fs *fs, uint64_t node, const struct auth_principal *principal, char **text, size_t *size)
{
	struct service_log log;
	struct service_reader reader = {0};
	if (logs_of(fs, node, &log) != 0 || (node_is_of_reader(node) && readers_of(fs, node, &reader) != 0))
		return -ESTALE;
	const enum service_command_kind flag = node_type(node_kind(node))->flag;
	if (flag != 0)
		return render_number(service_flag_is_on(service_command_row(flag), &log, &reader), text, size);
	switch (node_kind(node)) {
	case NODE_ACL:
		return render_list(fs, text, size);
	case NODE_FIRST:
		return render_number(log.first_offset, text, size);
	case NODE_NEXT:
		return render_number(log.next_offset, text, size);
	case NODE_RETENTION:
		return render_retention(&log, text, size);
	case NODE_READER_OFFSET:
		return render_number(reader.offset, text, size);
	case NODE_READER_LAG:
		return render_number(service_reader_lag(&log, &reader), text, size);
	case NODE_READER_SKIPPED:
		return render_number(reader.skipped, text, size);
	case NODE_READER_DELIVERY:
		return render_delivery(fs, &reader, principal, text, size);
	case NODE_READER_HOLDERS: /* only an opening asks the leader */
	case NODE_READER_FAILING:
	case NODE_READER_WAITING:
	case NODE_LOCKS:
	case NODE_READER_SKIP:
	case NODE_READER_WAKE:
	case NODE_DUE_FILE:
		return print(text, size, "%s", "");
	case NODE_ERRORS:
		return render_errors(fs, principal, text, size);
	case NODE_HELP:
		return print(text, size, "%s", help_of_mount);
	case NODE_SPOOL_STATUS:
		return print(text, size, "%s", spool_status());
	case NODE_HEALTH:
		return render_health(fs, principal, text, size);
	case NODE_METRICS:
		return render_metrics(fs, text, size);
	default:
		return render_cluster(fs, node, text, size);
	}
}

int text_render(struct fs *fs, uint64_t node, char **text, size_t *size)
{
	return render(fs, node, NULL, text, size);
}

int text_render_for(struct fs *fs, uint64_t node, struct auth_principal principal, char **text, size_t *size)
{
	return render(fs, node, &principal, text, size);
}

static void finish(struct handle *handle)
{
	struct text_handle *text = (struct text_handle *)handle;
	pools_set(handle->fs, &text->charge, 0);
	free(text->text);
}

static int save(struct handle *handle)
{
	const struct text_handle *text = (const struct text_handle *)handle;
	return handle_add(handle, text->text, text->size);
}

/* After a crash its reader goes on with the text as it is now. */
static int load_text(struct handle *handle, const char *bytes, size_t size)
{
	struct text_handle *text = (struct text_handle *)handle;
	if (node_kind(handle->kept->node) == NODE_NONE) /* a later version's file: it answers ESTALE */
		return 0;
	if (bytes == NULL)
		return render(handle->fs, handle->kept->node, &handle->opener, &text->text, &text->size) == -ENOMEM
		               ? -ENOMEM
		               : 0;
	text->text = malloc(size);
	if (text->text == NULL && size > 0)
		return -ENOMEM;
	memcpy(text->text, bytes, size);
	text->size = size;
	return 0;
}

static size_t counted_size(const struct text_handle *text)
{
	return text->size > UNCOUNTED_SIZE && text->handle.charge.kind != POOLS_VITAL_FILES ? text->size : 0;
}

static int load(struct handle *handle, const char *bytes, size_t size)
{
	struct text_handle *text = (struct text_handle *)handle;
	const int rc = load_text(handle, bytes, size);
	text->charge = (struct pools_charge){.uid = handle->opener.uid, .kind = POOLS_TEXT_BYTES};
	pools_set(handle->fs, &text->charge, counted_size(text));
	return rc;
}

const struct handle_type handle_text = {
	.kind = HANDLE_TEXT, .size = sizeof(struct text_handle), .finish = finish, .save = save, .load = load};
const struct handle_type handle_newer_text = {
	.kind = HANDLE_NEWER_TEXT, .size = sizeof(struct text_handle), .finish = finish, .save = save, .load = load};

void text_show(fuse_req_t req, uint64_t node, struct auth_principal opener, char *text, size_t size,
               struct fuse_file_info *file)
{
	const bool newer = node_kind(node) >= NODE_LEVEL;
	struct text_handle *handle = handle_create(req, newer ? &handle_newer_text : &handle_text, node, opener);
	if (handle == NULL) {
		free(text);
		return;
	}
	handle->text = text; /* the handle's from here on */
	handle->size = size;
	handle->charge = (struct pools_charge){.uid = opener.uid, .kind = POOLS_TEXT_BYTES};
	if (pools_ask(handle->handle.fs, &handle->charge, counted_size(handle)) != 0) {
		handle_destroy(&handle->handle);
		reply_error(req, -ENOMEM);
		return;
	}
	file->direct_io = 1;
	file->noflush = 1;
	handle_open(req, file, &handle->handle);
}

/* An opening of next, which waits for the log's end as the leader has it. */
struct next_opening {
	struct command command;
	struct auth_principal opener;
	struct fuse_file_info file;
};

static void end_told(struct command *command, fuse_req_t req, int status)
{
	struct next_opening *opening = (struct next_opening *)command;
	char *text;
	size_t size;
	if (req == NULL)
		return;
	if (status == 0)
		status = render_number(command->command.next_offset, &text, &size);
	if (status == 0)
		text_show(req, node_in(command->command.log, NODE_NEXT, 0), opening->opener, text, size,
		          &opening->file);
	else
		reply_error(req, status == -EIDRM ? -ESTALE : status);
}

static void open_next(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file)
{
	struct next_opening *opening = calloc(1, sizeof *opening);
	if (opening == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	opening->opener = access_caller(req);
	opening->file = *file;
	opening->command.command.kind = SERVICE_END;
	opening->command.command.log = node_log(&fs->keep, node);
	opening->command.wait.any_signal = true;
	opening->command.answered = end_told;
	command_start(&opening->command, fs, req);
}

static bool settings_known(const struct fs *fs)
{
	struct service_state state;
	service_state(fs->service, &state);
	return state.settings_known;
}

void text_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	char *text;
	size_t size;
	if (node_kind(node) == NODE_NEXT) {
		open_next(fs, req, node, file);
		return;
	}
	if (node_kind(node) == NODE_METRICS)
		fs->metrics_size = 0;
	const struct auth_principal opener = access_caller(req);
	int rc = node_kind(node) == NODE_ACL && !settings_known(fs) ? -EAGAIN : render(fs, node, &opener, &text, &size);
	if (rc == 0)
		text_show(req, node, opener, text, size, file);
	else
		reply_error(req, rc);
}

void text_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
               const struct fuse_file_info *file)
{
	(void)node;
	struct text_handle *handle = handle_of(fs, file);
	reply_piece(req, handle->text, handle->size, size, position);
}
