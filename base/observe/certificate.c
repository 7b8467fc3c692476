#include "base/observe/observe.h"

#include "base/clock/clock.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define HOUR_S 3600
#define DAY_S (24 * HOUR_S)
#define REASON_SIZE 512u
#define EARLY_S (OBSERVE_CERTIFICATE_DAYS * DAY_S)

static struct {
	char file[4096]; /* the certificate's path; empty: there is no certificate */
	int64_t begin_s, end_s;
	int64_t told_s; /* when the last warning about its expiry was emitted; 0: never */
} certificate;

int64_t observe_certificate_left(void)
{
	return certificate.file[0] == '\0' ? INT64_MAX : certificate.end_s - (int64_t)time(NULL);
}

const char *observe_certificate_due(void)
{
	const int64_t part_s = (certificate.end_s - certificate.begin_s) / OBSERVE_CERTIFICATE_PART;
	return observe_certificate_left() < (part_s < EARLY_S ? part_s : EARLY_S) ? certificate.file : NULL;
}

static void tell(int64_t left_s)
{
	char end[CLOCK_TEXT_SIZE];
	clock_print_utc((time_t)certificate.end_s, end);
	observe_event(left_s > 0 ? OBSERVE_WARNING : OBSERVE_ERROR, "certificate_ends",
	              OBSERVE_TEXT("file", certificate.file), OBSERVE_TEXT("end", end),
	              OBSERVE_NUMBER("days", left_s > 0 ? (uint64_t)(left_s / DAY_S) : 0));
}

void observe_certificate(const char *file, int64_t begin_s, int64_t end_s)
{
	const int64_t now_s = time(NULL);
	snprintf(certificate.file, sizeof certificate.file, "%s", file);
	if (end_s != certificate.end_s)
		certificate.told_s = 0;
	certificate.begin_s = begin_s;
	certificate.end_s = end_s;
	const int64_t left_s = end_s - now_s, pace_s = left_s > DAY_S ? DAY_S : HOUR_S;
	if (observe_certificate_due() == NULL ||
	    (certificate.told_s != 0 && now_s >= certificate.told_s && now_s < certificate.told_s + pace_s))
		return;
	certificate.told_s = now_s;
	tell(left_s);
}

static struct {
	char reason[REASON_SIZE]; /* why the new certificates were rejected; empty: they were not */
	uint64_t stamp;
} refusal;

void observe_certificates_loaded(const char *folder)
{
	refusal.reason[0] = '\0';
	observe_event(OBSERVE_INFO, "certificates_loaded", OBSERVE_TEXT("folder", folder));
}

void observe_certificates_kept(const char *folder, const char *reason, uint64_t stamp)
{
	char plain[REASON_SIZE];
	snprintf(plain, sizeof plain, "%s", reason);
	/* Keep only printable ASCII: the reason goes into JSON, protobuf and systemd, and may quote any path. */
	for (char *at = plain; *at != '\0'; at++)
		if (*at < ' ' || *at > '~')
			*at = '?';
	if (stamp == refusal.stamp && strcmp(plain, refusal.reason) == 0)
		return;
	memcpy(refusal.reason, plain, strlen(plain) + 1);
	refusal.stamp = stamp;
	observe_event(OBSERVE_ERROR, "certificates_kept", OBSERVE_TEXT("folder", folder),
	              OBSERVE_TEXT("reason", reason));
}

const char *observe_certificates_refusal(void)
{
	return refusal.reason[0] != '\0' ? refusal.reason : NULL;
}
