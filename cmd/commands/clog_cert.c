#include "cmd/tool/clog.h"

#include "base/error/error.h"
#include "base/tls/tls.h"
#include "cmd/commands/cert_notes.h"
#include "cmd/commands/client_files.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/report.h"
#include "cmd/tool/syntax.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define DAY_S 86400u

/* What is said after "clog cert". */
struct words {
	const char *cluster, *out;
	const char *hosts[TLS_HOSTS_MAX];
	size_t host_count;
	unsigned days; /* 0: not said */
	bool new_key, kafka;
	char **others; /* the words that are no options */
	int other_count;
};

static int take_days(const char *text, unsigned *days, struct clog_error *err)
{
	uint64_t number = 0, seconds;
	if (!numbers_read(text, UINT64_MAX, &number) && numbers_read_span(text, &seconds, NULL) && seconds % DAY_S == 0)
		number = seconds / DAY_S;
	if (number == 0 || number > TLS_DAYS_MAX) {
		clog_error_set(
			err, -EINVAL,
			"invalid --days '%s': expected a whole number of days from 1 to %u, such as 90, 90d or 2y",
			text, TLS_DAYS_MAX);
		return CLOG_USAGE;
	}
	*days = (unsigned)number;
	return CLOG_OK;
}

static int take_option(struct words *words, int found, char *const argv[], struct clog_error *err)
{
	switch (found) {
	case OPTION_CERT_CLUSTER:
		words->cluster = optarg;
		return CLOG_OK;
	case OPTION_CERT_OUT:
		words->out = optarg;
		return CLOG_OK;
	case OPTION_CERT_DAYS:
		return take_days(optarg, &words->days, err);
	case OPTION_CERT_NEW_KEY:
		words->new_key = true;
		return CLOG_OK;
	case OPTION_CERT_KAFKA:
		words->kafka = true;
		return CLOG_OK;
	case OPTION_CERT_HOST:
		if (words->host_count == TLS_HOSTS_MAX)
			return clog_refuse(err, "too many --host options (at most %u)", TLS_HOSTS_MAX);
		words->hosts[words->host_count++] = optarg;
		return CLOG_OK;
	default:
		return clog_refuse_option(found, argv, err);
	}
}

/* Takes least to most words beside the options. missing: the sentence for too few. */
static int take_words(struct words *words, int argc, char *argv[], int least, int most, const char *missing,
                      struct clog_error *err)
{
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_CERT, argc, argv)) != -1;) {
		const int status = take_option(words, found, argv, err);
		if (status != CLOG_OK)
			return status;
	}
	words->other_count = argc - optind;
	words->others = argv + optind;
	if (words->other_count < least)
		return clog_refuse_as(err, REFUSAL_USAGE_OF_WORD, "%s", missing);
	if (words->other_count > most)
		return clog_refuse_extra(words->others[most], err);
	if ((words->new_key || words->kafka) && strcmp(argv[0], "renew") != 0)
		return clog_refuse(err, "%s works only with 'clog cert renew'", words->kafka ? "--kafka" : "--new-key");
	return CLOG_OK;
}

/* From here to the end of the process, Ctrl-C or a lost terminal cannot separate a key from its certificate. */
static void hold_signals(void)
{
	sigset_t held;
	sigemptyset(&held);
	sigaddset(&held, SIGINT);
	sigaddset(&held, SIGTERM);
	sigaddset(&held, SIGHUP);
	sigprocmask(SIG_BLOCK, &held, NULL);
}

static int status_of(int rc)
{
	return rc == 0 ? CLOG_OK : rc == -EINVAL ? CLOG_USAGE : CLOG_FAILED;
}

static int init(int argc, char *argv[], struct clog_error *err)
{
	struct words words = {0};
	const int status = take_words(&words, argc, argv, 1, 1, "missing CADIR, the folder for the new CA", err);
	if (status != CLOG_OK)
		return status;
	char cluster[TLS_NAME_SIZE];
	words.cluster = cert_notes_cluster(words.others[0], words.cluster, cluster);
	if (words.cluster == NULL)
		return clog_refuse_as(err, REFUSAL_USAGE_OF_WORD,
		                      "missing --cluster NAME: the cluster's name is stored in its certificates");
	if (words.out != NULL || words.host_count > 0)
		return clog_refuse_as(err, REFUSAL_USAGE_OF_WORD, "'clog cert init' does not accept --out or --host");
	const int rc = tls_authority_create(words.others[0], words.cluster,
	                                    words.days != 0 ? words.days : TLS_ROOT_DAYS, err);
	if (rc == -EEXIST) {
		const struct clog_error cause = *err;
		clog_error_set(err, rc, "%s. Use it with 'clog cert client', or choose another folder", cause.text);
	}
	if (rc == 0)
		report_change("created a CA for the cluster '%s' in %s", words.cluster, words.others[0]);
	return status_of(rc);
}

static int issue(int argc, char *argv[], enum tls_kind kind, struct clog_error *err)
{
	struct words words = {0};
	const int status = take_words(&words, argc, argv, 2, 2,
	                              "expected the CA's folder and a name for the certificate", err);
	if (status != CLOG_OK)
		return status;
	if (words.out == NULL)
		return clog_refuse_as(err, REFUSAL_USAGE_OF_WORD,
		                      "missing --out DIR, the folder for the certificate and its key");
	if (words.cluster != NULL)
		return clog_refuse(
			err,
			"--cluster works only with 'clog cert init': certificates get the cluster's name from the CA");
	if (kind == TLS_MEMBER && words.host_count == 0)
		return clog_refuse_as(err, REFUSAL_USAGE_OF_WORD,
		                      "missing --host HOST, the member's host name or IP address");
	if (kind == TLS_CLIENT && words.host_count > 0)
		return clog_refuse(err, "--host works only with 'clog cert member'");
	const struct tls_issue wanted = {.kind = kind,
	                                 .name = words.others[1],
	                                 .hosts = words.hosts,
	                                 .host_count = words.host_count,
	                                 .days = words.days != 0 ? words.days : TLS_LEAF_DAYS};
	struct tls_summary before;
	const bool had = tls_folder_summary(&before, words.out, NULL) == 0;
	hold_signals();
	int rc = tls_issue(words.others[0], &wanted, words.out, err);
	if (rc == 0)
		rc = kind == TLS_CLIENT ? client_files_write(words.out, words.others[0], err)
		                        : client_files_refresh(words.out, err);
	if (rc == 0 && kind == TLS_CLIENT && !had) /* a folder that is in use keeps its settings */
		rc = client_files_configure(words.out, words.others[0], err);
	if (rc == 0) {
		report_change("wrote a certificate for the %s '%s' to %s", argv[0], wanted.name, words.out);
		cert_notes_authority(words.others[0], words.out, wanted.days);
	}
	if (rc == 0 && had && words.days == 0)
		cert_notes_lifetime(words.out, &before);
	if (rc == 0 && had) {
		cert_notes_changes(words.out, &before);
		cert_notes_configuration(words.out);
	}
	return status_of(rc);
}

/* A folder that fails does not keep the others from being renewed. */
static int renew(int argc, char *argv[], struct clog_error *err)
{
	struct words words = {0};
	int status = take_words(&words, argc, argv, 2, argc,
	                        "expected the CA's folder and at least one folder to renew", err);
	if (status != CLOG_OK)
		return status;
	if (words.cluster != NULL || words.out != NULL || words.host_count > 0)
		return clog_refuse_as(err, REFUSAL_USAGE_OF_WORD,
		                      "'clog cert renew' does not accept --cluster, --host or --out: a renewed "
		                      "certificate keeps its cluster name and hosts");
	const int count = words.other_count - 1;
	int failed = 0;
	hold_signals();
	for (int i = 1; i <= count && status == CLOG_OK; i++) {
		const char *const folder = words.others[i];
		struct tls_summary before = {0};
		(void)tls_folder_summary(&before, folder, NULL); /* tls_renew reports an unreadable one */
		const struct tls_renewal renewal = {.days = words.days != 0 ? words.days : cert_notes_days(&before),
		                                    .new_key = words.new_key};
		if (tls_renew(words.others[0], &renewal, folder, err) == 0 && client_files_refresh(folder, err) == 0 &&
		    (!words.kafka || client_files_set_brokers(folder, words.others[0], err) == 0)) {
			status = cert_notes_print(folder, err);
			cert_notes_authority(words.others[0], folder, renewal.days);
			if (words.days == 0)
				cert_notes_lifetime(folder, &before);
			continue;
		}
		failed++;
		if (count > 1) {
			fprintf(stderr, "clog: %s\n", err->text);
			*err = (struct clog_error){0};
		}
	}
	if (failed > 0 && count > 1)
		clog_error_set(err, -EIO, "%d of %d folders could not be renewed", failed, count);
	return failed > 0 ? CLOG_FAILED : status;
}

static int install(int argc, char *argv[], struct clog_error *err)
{
	static char text[TLS_FILE_SIZE_MAX + 1];
	struct words words = {0};
	const int status = take_words(&words, argc, argv, 1, 1,
	                              "missing DIR, the folder to install the certificate into", err);
	if (status != CLOG_OK)
		return status;
	if (words.cluster != NULL || words.out != NULL || words.host_count > 0 || words.days != 0)
		return clog_refuse_as(err, REFUSAL_USAGE_OF_WORD, "'clog cert install' does not accept options");
	const char *const folder = words.others[0];
	if (isatty(STDIN_FILENO))
		return clog_refuse(err, "pass the certificate on stdin, as in 'clog cert install %s < cert.pem'",
		                   folder);
	const size_t size = fread(text, 1, sizeof text, stdin);
	int rc = ferror(stdin) ? clog_error_set(err, -errno, "stdin: %s", strerror(errno)) : 0;
	struct tls_summary before;
	const bool had = tls_folder_summary(&before, folder, NULL) == 0;
	hold_signals();
	if (rc == 0)
		rc = tls_install(folder, text, size, err);
	explicit_bzero(text, size);
	if (rc == -EBADMSG)
		clog_error_advise(err, rc, "pass the renewed cert.pem on stdin");
	if (rc != 0 || client_files_refresh(folder, err) != 0)
		return CLOG_FAILED;
	if (had)
		cert_notes_changes(folder, &before);
	return cert_notes_print(folder, err);
}

static int run(int argc, char *argv[], struct clog_error *err)
{
	const char *const command = argc > 1 ? argv[1] : "";
	if (strcmp(command, "init") == 0)
		return init(argc - 1, argv + 1, err);
	if (strcmp(command, "member") == 0)
		return issue(argc - 1, argv + 1, TLS_MEMBER, err);
	if (strcmp(command, "client") == 0)
		return issue(argc - 1, argv + 1, TLS_CLIENT, err);
	if (strcmp(command, "renew") == 0)
		return renew(argc - 1, argv + 1, err);
	if (strcmp(command, "install") == 0)
		return install(argc - 1, argv + 1, err);
	return clog_refuse(err, "the subcommand must come directly after 'cert'");
}

int clog_cert(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	const int status = run(argc, argv, err);
	if (err->refusal == REFUSAL_NO_CA_FILE)
		clog_error_advise(err, err->code, "name the CA's folder first: 'clog cluster init' wrote it as ca/");
	return status;
}
