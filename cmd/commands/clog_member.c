/* The members, by the files of a mount, or by a server (members_text.c). */
#include "cmd/commands/members_text.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/report.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"

#include "base/error/advice.h"
#include "base/error/error.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MOUNT "/mnt/clog" /* default */
#define OTHERS_MAX 3      /* words that are no options */

struct words {
	const struct target *target;
	const char *mount; /* NULL: by the target */
	const char *others[OTHERS_MAX];
	int count;
	bool json;
};

static int take_words(struct words *words, const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	const enum syntax_command command = strcmp(argv[0], "member") == 0 ? COMMAND_MEMBER : COMMAND_TRANSFER;
	*words = (struct words){.target = target};
	optind = 0;
	for (int found; (found = syntax_next(command, argc, argv)) != -1;) {
		if (found == OPTION_MEMBER_JSON)
			words->json = true;
		else if (found == OPTION_MEMBER_MOUNT)
			words->mount = optarg;
		else
			return clog_refuse_option(found, argv, err);
	}
	if (words->json && (command != COMMAND_MEMBER || argc - optind != 1))
		return clog_refuse(err, "--json works only with 'clog member list'");
	if (argc - optind > OTHERS_MAX)
		return clog_refuse_extra(argv[optind + OTHERS_MAX], err);
	if (words->mount != NULL && target->told)
		return clog_refuse(err, "--mount cannot be used with --server, --tls or --token-file");
	if (words->mount == NULL && !target->told && !target->servers_told &&
	    (access(MOUNT "/cluster", F_OK) == 0 || errno == EACCES))
		words->mount = MOUNT;
	while (optind < argc)
		words->others[words->count++] = argv[optind++];
	return CLOG_OK;
}

static int check_name(const char *member, struct clog_error *err)
{
	if (member[0] == '\0' || member[0] == '.' || strchr(member, '/') != NULL)
		return clog_error_set(err, -EINVAL, "invalid member name '%s'", member);
	return 0;
}

/* Gives the path of a member's folder or of a file in it. */
static int path_of(char path[PATH_MAX], const char *mount, const char *member, const char *file, struct clog_error *err)
{
	if (snprintf(path, PATH_MAX, "%s/cluster/%s%s", mount, member, file) >= PATH_MAX)
		return clog_error_set(err, -ENAMETOOLONG, "%s: the path is too long", mount);
	return 0;
}

/* ---- List ---- */

/* Reads a line of a member's file; "-" is what there is to say of a member that has just been removed. */
static int read_text(int folder, const char *path, char text[MEMBERS_TEXT_CELL_SIZE], struct clog_error *err)
{
	const int fd = openat(folder, path, O_RDONLY | O_CLOEXEC);
	const ssize_t size = fd < 0 ? -1 : read(fd, text, MEMBERS_TEXT_CELL_SIZE - 1);
	const int code = errno;
	if (fd >= 0)
		close(fd);
	if (size < 0 && code != ENOENT)
		return clog_error_path(err, -code, "%s", path);
	text[size > 0 ? size : 0] = '\0';
	text[strcspn(text, "\n")] = '\0';
	if (text[0] == '\0')
		memcpy(text, "-", 2);
	return 0;
}

static int is_member(const struct dirent *entry)
{
	return entry->d_name[0] != '.';
}

static int read_member(struct members_text *table, int folder, const char *member, struct clog_error *err)
{
	static const char *const files[] = {"address", "role", "state", "match", "lag", "id", "version"};
	char path[NAME_MAX + 32];
	int rc = 0;
	if (table->count == SERVICE_MEMBERS_MAX)
		return clog_error_set(err, -E2BIG, "too many members (at most %d); check --mount", SERVICE_MEMBERS_MAX);
	snprintf(table->rows[table->count][0], MEMBERS_TEXT_CELL_SIZE, "%s", member);
	for (size_t column = 1; column < MEMBERS_TEXT_COLUMNS && rc == 0; column++) {
		snprintf(path, sizeof path, "%s/%s", member, files[column - 1]);
		rc = read_text(folder, path, table->rows[table->count][column], err);
	}
	table->count++;
	return rc;
}

static int read_members(struct members_text *table, const char *path, struct clog_error *err)
{
	struct dirent **members = NULL;
	const int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const int count = folder < 0 ? -1 : scandirat(folder, ".", &members, is_member, alphasort);
	int rc = 0;
	if (count < 0)
		rc = clog_error_set(err, -errno, "%s: %s (is clog mounted there? If not, use --mount DIR)", path,
		                    strerror(errno));
	for (int i = 0; i < count; i++) {
		if (rc == 0)
			rc = read_member(table, folder, members[i]->d_name, err);
		free(members[i]);
	}
	free(members);
	if (folder >= 0)
		close(folder);
	return rc;
}

/* All of it or nothing. */
static int list(const struct words *words, struct clog_error *err)
{
	char path[PATH_MAX];
	struct members_text table = {0};
	if (words->mount == NULL)
		return members_text_list(words->target, words->json, err);
	if (snprintf(path, sizeof path, "%s/cluster", words->mount) >= (int)sizeof path) {
		clog_error_set(err, -ENAMETOOLONG, "%s: the path is too long", words->mount);
		return CLOG_FAILED;
	}
	if (read_members(&table, path, err) != 0 || members_text_write(&table, words->json, err) != CLOG_OK)
		return CLOG_FAILED;
	return output_flush(err);
}

/* ---- Change ---- */

/* Tells the two causes of MEMBER_NEEDED apart. */
static void advise_needed(const char *mount, const char *member, struct clog_error *err)
{
	char path[PATH_MAX];
	struct members_text table = {0};
	bool has_other_voter = false;
	if (path_of(path, mount, "", "", NULL) != 0 || read_members(&table, path, NULL) != 0)
		return;
	for (size_t i = 0; i < table.count; i++)
		has_other_voter |= strcmp(table.rows[i][0], member) != 0 && strcmp(table.rows[i][2], "voter") == 0;
	clog_error_advise(err, err->code, service_explain_needed(has_other_voter));
}

/* What an errno of the mount means for a change of the members. */
static int explain(int code, const char *member, const char *path, const struct service_command *command,
                   struct clog_error *err)
{
	char role[MEMBERS_TEXT_CELL_SIZE];
	const bool known = command->kind == SERVICE_TRANSFER && read_text(AT_FDCWD, path, role, NULL) == 0 &&
	                   role[0] != '-';
	if (code == ENOENT && !known)
		clog_error_set(err, -code, "no such member '%s' (%s); if clog is mounted elsewhere, pass --mount DIR",
		               member, path);
	else if (code == ENOTCONN || code == ECONNABORTED)
		clog_error_set(
			err, -code,
			"cannot change the member '%s' (%s): the clogd that served this mount is no longer running",
			member, path);
	else if (!members_text_explain(NULL, command, member, known ? role : NULL, -code, err))
		clog_error_set(err, -code, "cannot change the member '%s' (%s): %s", member, path, strerror(code));
	return CLOG_FAILED;
}

static int remove_member(const struct words *words, const char *member, struct clog_error *err)
{
	char path[PATH_MAX];
	if (path_of(path, words->mount, member, "", err) != 0)
		return CLOG_USAGE;
	return rmdir(path) == 0 ? CLOG_OK
	                        : explain(errno, member, path, &(struct service_command){.kind = SERVICE_REMOVE}, err);
}

static int write_role(const struct words *words, const char *member, const char *role, struct clog_error *err)
{
	char path[PATH_MAX];
	if (path_of(path, words->mount, member, "/role", err) != 0)
		return CLOG_USAGE;
	struct service_command command = {0};
	members_text_set_up(&command, role);
	const int fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0)
		return explain(errno, member, path, &command, err);
	const ssize_t size = write(fd, role, strlen(role));
	const int code = errno;
	close(fd);
	return size >= 0 ? CLOG_OK : explain(code, member, path, &command, err);
}

/* role: NULL removes the member. */
static int change(const struct words *words, const char *member, const char *role, struct clog_error *err)
{
	if (check_name(member, err) != 0)
		return CLOG_USAGE;
	const int status = words->mount == NULL ? members_text_change(words->target, member, role, err)
	                   : role == NULL       ? remove_member(words, member, err)
	                                        : write_role(words, member, role, err);
	if (status == CLOG_FAILED && words->mount != NULL && err->refusal == REFUSAL_MEMBER_NEEDED)
		advise_needed(words->mount, member, err);
	if (status == CLOG_OK)
		report_member(member, role);
	return status;
}

static bool is_role(const char *role)
{
	return strcmp(role, "voter") == 0 || strcmp(role, "standby") == 0 || strcmp(role, "spare") == 0;
}

int clog_member(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct words words;
	const int status = take_words(&words, target, argc, argv, err);
	if (status != CLOG_OK)
		return status;
	const char *const command = words.count > 0 ? words.others[0] : "";
	if (strcmp(command, "list") == 0 && words.count == 1)
		return list(&words, err);
	if (strcmp(command, "remove") == 0 && words.count == 2)
		return change(&words, words.others[1], NULL, err);
	if (strcmp(command, "role") == 0 && words.count == 3) {
		if (!is_role(words.others[2]))
			return clog_refuse(err, "invalid role '%s': expected voter, standby or spare", words.others[2]);
		return change(&words, words.others[1], words.others[2], err);
	}
	return clog_refuse_as(err, REFUSAL_USAGE_OF_VERBS, "expected 'list', 'remove NAME' or 'role NAME ROLE'");
}

int clog_transfer(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct words words;
	const int status = take_words(&words, target, argc, argv, err);
	if (status != CLOG_OK)
		return status;
	if (words.count != 1)
		return clog_refuse_as(err, REFUSAL_USAGE_SHOWN, "expected the name of one member");
	return change(&words, words.others[0], "leader", err);
}
