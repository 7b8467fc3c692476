#include "client/requests.h"

#include "client/changes.h"
#include "client/private.h"
#include "client/redrive.h"
#include "service/readers/queue.h"

static size_t pack_reader(struct service *service, const struct service_command *command, struct service_log *log,
                          unsigned char *body)
{
	Clog__V1__ReaderRequest request = CLOG__V1__READER_REQUEST__INIT;
	Clog__V1__RedriveProgress redrive;
	const bool moves = command->kind == SERVICE_MOVE_READER;
	struct changes_parts parts;
	request.log = log->name;
	request.log_id = log->id;
	if (command->kind == SERVICE_CREATE_READER)
		request.reader = (char *)command->name;
	request.reader_id = service_command_row(command->kind)->subject == SERVICE_OF_READER ? command->reader : 0;
	if (moves || command->kind == SERVICE_CREATE_READER || command->kind == SERVICE_SKIP ||
	    command->kind == SERVICE_WAKE)
		request.offset = command->offset;
	else if (service_lists_jobs(command->kind))
		request.offset = command->failing_from;
	request.all = command->kind == SERVICE_WAKE && command->offset == SERVICE_WAKE_ALL;
	request.flag = (char *)service_command_row(command->kind)->flag;
	request.keep = request.on = moves ? command->only_forward : request.flag != NULL && command->on;
	request.with_marks = request.with_pauses = command->kind == SERVICE_FIND_READERS && command->marks != NULL;
	request.backup_level = request.with_marks ? SERVICE_LEVEL_MAX : 0;
	request.marks_reader = request.with_marks ? command->marks_reader : 0;
	request.marks_from = request.with_marks ? command->marks_from : 0;
	request.with_activity = command->kind == SERVICE_FIND_READERS && command->survey;
	request.exist_ok = request.long_names = true;
	if (command->kind == SERVICE_REDRIVE)
		request.redrive = redrive_lay_out(command->redrive, &redrive);
	if (command->kind == SERVICE_DELIVERY)
		changes_add_delivery(service, command, &parts, &request);
	return clog__v1__reader_request__pack(&request, body);
}

static size_t pack_lock(const struct service_command *command, struct service_log *log, unsigned char *body)
{
	Clog__V1__LockRequest request = CLOG__V1__LOCK_REQUEST__INIT;
	request.log = log->name;
	request.log_id = log->id;
	if (command->kind == SERVICE_FENCE) {
		request.token = command->lock_token;
	} else {
		request.key = (ProtobufCBinaryData){command->lock_key.size, (uint8_t *)command->lock_key.data};
		request.pid = command->lock_pid;
	}
	return clog__v1__lock_request__pack(&request, body);
}

static size_t pack_cluster(const struct service_command *command, unsigned char *body)
{
	if (command->kind == SERVICE_OPEN_SESSION) {
		Clog__V1__OpenSessionRequest request = CLOG__V1__OPEN_SESSION_REQUEST__INIT;
		request.key = command->session_key;
		return clog__v1__open_session_request__pack(&request, body);
	}
	if (command->kind == SERVICE_RAISE) {
		Clog__V1__RaiseLevelRequest request = CLOG__V1__RAISE_LEVEL_REQUEST__INIT;
		request.level = (uint32_t)command->level;
		return clog__v1__raise_level_request__pack(&request, body);
	}
	if (command->kind == SERVICE_COMPRESS) {
		Clog__V1__CompressionRequest request = CLOG__V1__COMPRESSION_REQUEST__INIT;
		request.codec = (char *)service_compression_name(command->on);
		return clog__v1__compression_request__pack(&request, body);
	}
	Clog__V1__IdWindowRequest request = CLOG__V1__ID_WINDOW_REQUEST__INIT;
	request.window_ms = command->window_ms;
	return clog__v1__id_window_request__pack(&request, body);
}

static size_t pack_log(const struct service_command *command, struct service_log *log, unsigned char *body)
{
	Clog__V1__LogRequest request = CLOG__V1__LOG_REQUEST__INIT;
	request.log = log->name;
	request.log_id = log->id;
	request.exist_ok = true; /* so that the answer has the log */
	request.whole_parts = command->kind == SERVICE_WHOLE_PARTS && command->on;
	if (command->kind == SERVICE_COMPACT_NOW || command->kind == SERVICE_CHECK_COMPACTION) {
		request.limit_case = CLOG__V1__LOG_REQUEST__LIMIT_BELOW;
		request.below = command->offset;
	}
	return clog__v1__log_request__pack(&request, body);
}

static size_t pack_general(const struct service_command *command, struct service_log *log, unsigned char *body)
{
	Clog__V1__CommandRequest request = CLOG__V1__COMMAND_REQUEST__INIT;
	request.kind = (uint32_t)command->kind;
	request.log_id = log->id;
	if (log->id != SERVICE_DEFAULT_LOG || command->log == CLIENT_WATCHED_LOG)
		request.log = log->name;
	request.member = command->member;
	if (command->kind == SERVICE_TRIM) {
		request.offset = command->offset;
	} else if (command->kind == SERVICE_RETAIN) {
		request.bytes = command->retain.bytes;
		request.time_ns = command->retain.time_ns;
	} else if (command->kind == SERVICE_SET_ROLE) {
		request.role = (uint32_t)command->role;
	} else if (command->kind == SERVICE_SET) {
		request.key = (char *)command->set.key;
		request.setting.data = (uint8_t *)command->set.value;
		request.setting.len = command->set.size;
		request.force = command->set.force;
	}
	return clog__v1__command_request__pack(&request, body);
}

size_t requests_pack(struct service *service, const struct service_command *command, struct service_log *log,
                     unsigned char *body)
{
	switch (command->kind) {
	case SERVICE_RETAIN:
		if (changes_method(command) != NULL)
			return changes_pack_retention(command, log, body);
		break;
	case SERVICE_OPEN_SESSION:
	case SERVICE_RAISE:
	case SERVICE_COMPRESS:
	case SERVICE_IDS:
		return pack_cluster(command, body);
	case SERVICE_OVERRIDE: /* its request is empty */
		return 0;
	case SERVICE_CREATE_LOG:
	case SERVICE_REMOVE_LOG:
	case SERVICE_FIND_LOG:
	case SERVICE_COMPACT_NOW:
	case SERVICE_CHECK_COMPACTION:
	case SERVICE_FIND_LOCKS:
	case SERVICE_CONFIGURE:
		return pack_log(command, log, body);
		/* clang-format off */
	SERVICE_FLAG_CASES
		/* clang-format on */
		return command->kind == SERVICE_WHOLE_PARTS ? pack_log(command, log, body)
		                                            : pack_reader(service, command, log, body);
	case SERVICE_CREATE_READER:
	case SERVICE_REMOVE_READER:
	case SERVICE_MOVE_READER:
	case SERVICE_FIND_READERS:
	case SERVICE_DELIVERY:
	case SERVICE_FIND_HOLDERS:
	case SERVICE_FIND_FAILING:
	case SERVICE_FIND_WAITING:
	case SERVICE_WAKE:
	case SERVICE_SKIP:
	case SERVICE_REDRIVE:
		return pack_reader(service, command, log, body);
	case SERVICE_FENCE:
	case SERVICE_BREAK_LOCKS:
		return pack_lock(command, log, body);
	case SERVICE_END:
	case SERVICE_TRIM:
	case SERVICE_SET_ROLE:
	case SERVICE_REMOVE:
	case SERVICE_TRANSFER:
	case SERVICE_SET:
	case SERVICE_PLACES: /* the server refuses these */
	case SERVICE_NEW_PRODUCER:
	case SERVICE_COMMIT:
	case SERVICE_ROSTERS:
	case SERVICE_COMMAND_KINDS:
		break;
	}
	return pack_general(command, log, body);
}
