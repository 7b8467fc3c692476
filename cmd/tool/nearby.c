#include "cmd/tool/nearby.h"

#include "base/channel/local.h"
#include "base/error/error.h"
#include "base/parse/parse.h"
#include "cmd/tool/target.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

struct found {
	struct local_address trusted;
	struct local_member members[LOCAL_MEMBERS_MAX];
	size_t count;
};

static void find(struct found *found)
{
	local_parse("local", &found->trusted, NULL);
	const size_t count = local_list(&found->trusted, found->members);
	found->count = MIN(count, LOCAL_MEMBERS_MAX);
}

/* Whether a TCP table in /proc/net shows a trusted user's listener (NULL: any) at TARGET_SERVERS.
 * A line is: number, HOST:PORT,
 * remote, state, three more fields, uid. Listeners come first. */
static bool has_listener(const char *path, const struct local_address *trusted)
{
	char line[256], host[33], port[5], state[3], uid[11];
	bool found = false;
	FILE *const table = fopen(path, "re");
	while (table != NULL && !found && fgets(line, sizeof line, table) != NULL) {
		if (sscanf(line, "%*s %32[0-9A-F]:%4s %*s %2s %*s %*s %*s %10s", host, port, state, uid) != 4)
			continue;
		if (strtoul(state, NULL, 16) != TCP_LISTEN)
			break;
		const bool everywhere = host[strspn(host, "0")] == '\0';
		found = strtoul(port, NULL, 16) == TARGET_PORT &&
		        (everywhere || strtoul(host, NULL, 16) == htonl(INADDR_LOOPBACK)) &&
		        (trusted == NULL || local_trusts(trusted, (uid_t)strtoul(uid, NULL, 10)));
	}
	if (table != NULL)
		fclose(table);
	return found;
}

static bool prefers_port(const struct found *found, bool starting)
{
	for (size_t i = 0; i < found->count; i++)
		if (found->members[i].tls_port == TARGET_PORT)
			return false;
	/* Do not fall back to the port while a member restarts: another user's listener could get the command. */
	return has_listener("/proc/net/tcp", &found->trusted) || has_listener("/proc/net/tcp6", &found->trusted) ||
	       (found->count == 0 && !starting);
}

/* Whether a process is a trusted user's live clogd in this network namespace that does not serve yet. Children of a
 * serving clogd do not count. */
static bool is_starting(const char *pid, const struct stat *own_table, const struct found *found)
{
	char path[NAME_MAX + 32], line[128] = "";
	struct stat table;
	snprintf(path, sizeof path, "/proc/%s/stat", pid);
	FILE *const file = fopen(path, "re");
	if (file == NULL)
		return false;
	const bool is_clogd = fgets(line, sizeof line, file) != NULL && strstr(line, " (clogd) ") != NULL;
	fclose(file);
	/* The inode of this file differs between network namespaces, and a zombie has no such file. */
	snprintf(path, sizeof path, "/proc/%s/net/unix", pid);
	if (!is_clogd || stat(path, &table) != 0 || table.st_ino != own_table->st_ino)
		return false;
	const long self = strtol(pid, NULL, 10), parent = (long)parse_stat_field(line, PARSE_STAT_PARENT);
	for (size_t i = 0; i < found->count; i++)
		if (found->members[i].pid == self || found->members[i].pid == parent)
			return false;
	snprintf(path, sizeof path, "/proc/%s", pid);
	return stat(path, &table) == 0 && local_trusts(&found->trusted, table.st_uid);
}

/* Whether a clogd runs here that does not serve yet: it is starting, or handing over to the next program. */
static bool nearby_starting(void)
{
	struct found found;
	struct stat own_table;
	bool starting = false;
	find(&found);
	DIR *const processes = stat("/proc/self/net/unix", &own_table) == 0 ? opendir("/proc") : NULL;
	if (processes == NULL)
		return false;
	for (const struct dirent *entry; !starting && (entry = readdir(processes)) != NULL;)
		starting = entry->d_name[0] >= '1' && entry->d_name[0] <= '9' &&
		           is_starting(entry->d_name, &own_table, &found);
	closedir(processes);
	return starting;
}

bool nearby_port_is_open(void)
{
	return has_listener("/proc/net/tcp", NULL) || has_listener("/proc/net/tcp6", NULL) ||
	       access("/proc/net/tcp", R_OK) != 0;
}

unsigned nearby_servers(char servers[NEARBY_SERVERS_SIZE])
{
	struct found found;
	find(&found);
	const bool starting = found.count == 0 && nearby_starting();
	if (found.count == 0)
		find(&found); /* the member may have become ready meanwhile */
	if (prefers_port(&found, starting)) {
		snprintf(servers, NEARBY_SERVERS_SIZE, TARGET_SERVERS);
		return 1;
	}
	servers[0] = '\0';
	for (size_t i = 0, size = 0; i < found.count; i++) {
		char name[TLS_NAME_SIZE];
		memcpy(name, found.members[i].name, sizeof name);
		for (size_t other = 0; other < found.count; other++)
			if (other != i && strcmp(found.members[other].name, found.members[i].name) == 0)
				snprintf(name, sizeof name, "%d", (int)found.members[i].pid);
		size += (size_t)snprintf(servers + size, NEARBY_SERVERS_SIZE - size, "%slocal/%s", i > 0 ? "," : "",
		                         name);
	}
	return (unsigned)found.count;
}

void nearby_explain(struct clog_error *err)
{
	struct local_member others[LOCAL_MEMBERS_MAX];
	struct local_address trusted;
	local_parse("local", &trusted, NULL);
	if (nearby_starting())
		clog_error_set(err, -ECONNREFUSED, "the member on this machine is still starting");
	else if (local_list(NULL, others) > 0 && !local_trusts(&trusted, others[0].uid))
		clog_error_set(err, -ECONNREFUSED,
		               "not connecting to the clogd on this machine because another user runs it; if you trust "
		               "that user, pass --server %u@local/%s",
		               (unsigned)others[0].uid, others[0].name);
	else
		clog_error_set(err, -ECONNREFUSED,
		               "no member is running on this machine, and nothing is listening on " TARGET_SERVERS
		               "; specify a server with --server, CLOG_SERVER or ~/.config/" TARGET_FILE
		               ", or start clogd");
}
