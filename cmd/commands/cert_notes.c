#include "cmd/commands/cert_notes.h"

#include "cmd/options/config.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"

#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#define DAY_S 86400
#define DATE_SIZE 32u

/* ---- Names taken from existing certificates ---- */

/* Builds the path of `name` in the parent folder of `path`. Returns false if it is too long. */
static bool beside(char result[static PATH_MAX], const char *path, const char *name)
{
	char copy[PATH_MAX];
	return snprintf(copy, sizeof copy, "%s", path) < (int)sizeof copy &&
	       snprintf(result, PATH_MAX, "%s/%s", dirname(copy), name) < PATH_MAX;
}

const char *cert_notes_cluster(const char *authority, const char *told, char found[static TLS_NAME_SIZE])
{
	static const char *const neighbours[] = {"ca", "old-ca", "admin"}; /* the manual's folder names */
	struct tls_summary summary;
	char folder[PATH_MAX];
	if (tls_folder_summary(&summary, authority, NULL) == 0) /* the CA exists already, and is kept */
		return told != NULL ? told : memcpy(found, summary.identity.cluster, TLS_NAME_SIZE);
	for (size_t i = 0; i < sizeof neighbours / sizeof neighbours[0]; i++) {
		if (!beside(folder, authority, neighbours[i]) || tls_folder_summary(&summary, folder, NULL) != 0)
			continue;
		memcpy(found, summary.identity.cluster, TLS_NAME_SIZE);
		if (told == NULL)
			fprintf(stderr, "clog: using the cluster name '%s' from %s for the new CA\n", found, folder);
		else if (strcmp(told, found) != 0)
			fprintf(stderr,
			        "clog: the existing cluster '%s' (see %s) will reject certificates made with "
			        "--cluster %s; omit that option to keep the cluster's name\n",
			        found, folder, told);
		return told != NULL ? told : found;
	}
	return told;
}

/* Like realpath, but the path's last component need not exist yet. */
static bool resolve(char result[static PATH_MAX], const char *path)
{
	char parent[PATH_MAX], resolved[PATH_MAX], copy[PATH_MAX];
	if (realpath(path, result) != NULL)
		return true;
	snprintf(copy, sizeof copy, "%s", path);
	return beside(parent, path, "") && realpath(parent, resolved) != NULL &&
	       snprintf(result, PATH_MAX, "%s/%s", resolved, basename(copy)) < PATH_MAX;
}

/* Finds the certificate folder that clogd would use with this data folder. Returns false if no clogd.yaml applies. */
static bool find_certificates(char folder[static PATH_MAX], const char *data)
{
	static struct config config;
	char configured[PATH_MAX], wanted[PATH_MAX];
	if (config_load(&config, CONFIG_SERVICE_PATH, NULL) == 0 && config.tls[0] == '/' && config.data[0] == '/' &&
	    resolve(configured, config.data) && resolve(wanted, data) && strcmp(configured, wanted) == 0)
		return snprintf(folder, PATH_MAX, "%s", config.tls) < PATH_MAX;
	return beside(folder, data, CONFIG_FILE_NAME) && access(folder, F_OK) == 0 && beside(folder, data, "");
}

static void take_name(const char **name, const char *found, const char *what, const char *folder)
{
	if (*name == NULL)
		*name = found;
	else if (strcmp(*name, found) != 0)
		fprintf(stderr,
		        "clog: clogd will refuse the certificate in %s: its %s name is '%s', but you specified '%s'\n",
		        folder, what, found, *name);
}

void cert_notes_member(const char *data, const char **name, const char **cluster, struct tls_identity *member)
{
	struct tls_summary summary;
	char folder[PATH_MAX];
	if (!find_certificates(folder, data) || tls_folder_summary(&summary, folder, NULL) != 0 ||
	    summary.identity.name[0] == '\0' || summary.identity.kind != TLS_MEMBER)
		return;
	*member = summary.identity;
	if (*name == NULL || *cluster == NULL)
		fprintf(stderr,
		        "clog: the default names come from the certificate in %s: member '%s', cluster '%s'\n",
		        folder, member->name, member->cluster);
	take_name(name, member->name, "member", folder);
	take_name(cluster, member->cluster, "cluster", folder);
}

/* A certificate's lifetime in days. It is rounded down, because validity starts a little before the time of issue. */
static int64_t lifetime_days(const struct tls_summary *summary)
{
	return (summary->end_s - summary->begin_s) / DAY_S;
}

unsigned cert_notes_days(const struct tls_summary *old)
{
	const int64_t left = (old->end_s - (int64_t)time(NULL) + DAY_S - 1) / DAY_S;
	const int64_t days = MAX(lifetime_days(old), left);
	return days < TLS_LEAF_DAYS ? TLS_LEAF_DAYS : (unsigned)MIN(days, TLS_DAYS_MAX);
}

/* ---- After a change ---- */

static const char *date_of(char date[static DATE_SIZE], int64_t time_s)
{
	struct tm utc = {0};
	gmtime_r(&(time_t){(time_t)time_s}, &utc);
	strftime(date, DATE_SIZE, "%Y-%m-%d", &utc);
	return date;
}

static const char *kind_of(const struct tls_identity *identity)
{
	return identity->kind == TLS_MEMBER ? "member" : "client";
}

int cert_notes_print(const char *folder, struct clog_error *err)
{
	struct tls_summary summary;
	char date[DATE_SIZE];
	const struct tls_identity *const identity = &summary.identity;
	if (tls_folder_summary(&summary, folder, NULL) != 0 || identity->name[0] == '\0')
		return CLOG_OK;
	int status = output_print(err, "%s: %s %s of the cluster %s", folder, kind_of(identity), identity->name,
	                          identity->cluster);
	for (size_t i = 0; i < summary.host_count && status == CLOG_OK; i++)
		status = output_print(err, "%s%s", i == 0 ? " at " : ", ", summary.hosts[i]);
	if (status == CLOG_OK)
		status = output_print(err, ", until %s\n", date_of(date, summary.end_s));
	return status == CLOG_OK ? output_flush(err) : status;
}

static bool has_host(const struct tls_summary *summary, const char *host)
{
	for (size_t i = 0; i < summary->host_count; i++)
		if (strcasecmp(summary->hosts[i], host) == 0)
			return true;
	return false;
}

void cert_notes_changes(const char *folder, const struct tls_summary *before)
{
	struct tls_summary after;
	const struct tls_identity *const old = &before->identity, *const now = &after.identity;
	if (tls_folder_summary(&after, folder, NULL) != 0)
		return;
	if (strcmp(old->cluster, now->cluster) != 0)
		fprintf(stderr,
		        "clog: the new certificate in %s is for a different cluster ('%s'), so the members of '%s' "
		        "will reject it\n",
		        folder, now->cluster, old->cluster);
	if (old->name[0] != '\0' && (old->kind != now->kind || strcmp(old->name, now->name) != 0))
		fprintf(stderr, "clog: the certificate in %s now belongs to the %s '%s' instead of the %s '%s'\n",
		                folder, kind_of(now), now->name, kind_of(old), old->name);
	for (size_t i = 0; i < before->host_count; i++)
		if (!has_host(&after, before->hosts[i]))
			fprintf(stderr, "clog: unlike the old certificate, the new one in %s is not valid for the "
			                "host '%s'\n",
			                folder, before->hosts[i]);
}

void cert_notes_lifetime(const char *folder, const struct tls_summary *before)
{
	struct tls_summary after;
	char was[DATE_SIZE], now[DATE_SIZE];
	if (before->identity.name[0] == '\0' || tls_folder_summary(&after, folder, NULL) != 0)
		return;
	if (after.end_s + DAY_S <= before->end_s)
		fprintf(stderr, "clog: the new certificate in %s expires on %s, earlier than the old one (%s)\n",
		        folder, date_of(now, after.end_s), date_of(was, before->end_s));
	else if (after.identity.kind == TLS_CLIENT && lifetime_days(&after) > lifetime_days(before) + 1)
		fprintf(stderr,
		        "clog: the new certificate in %s is valid for %d days (the old one was for %d); use --days to "
		        "set a different lifetime\n",
		        folder, (int)lifetime_days(&after), (int)lifetime_days(before));
}

void cert_notes_authority(const char *authority, const char *folder, unsigned days)
{
	struct tls_summary issuer, issued;
	char date[DATE_SIZE];
	/* Allow a day of slack, because a new CA is always a little older than the first certificates it issues. */
	if (tls_folder_summary(&issuer, authority, NULL) == 0 && tls_folder_summary(&issued, folder, NULL) == 0 &&
	    issued.end_s == issuer.end_s && issued.end_s < (int64_t)time(NULL) + ((int64_t)days - 1) * DAY_S)
		fprintf(stderr,
		        "clog: the certificate in %s expires early, on %s, because the CA expires then; replace the CA "
		        "before that date\n",
		        folder, date_of(date, issued.end_s));
}

void cert_notes_configuration(const char *folder)
{
	char path[PATH_MAX];
	if (snprintf(path, sizeof path, "%s/" CONFIG_FILE_NAME, folder) < (int)sizeof path && access(path, F_OK) == 0)
		fprintf(stderr,
		        "clog: copy only the .pem files to the member's machine: %s would overwrite the configuration "
		        "there. Next time, use 'clog cert renew'\n",
		        path);
}
