#include "fs/caveats.h"

#include "base/observe/observe.h"
#include "fs/private.h"

#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#define FOREIGN "the mount cannot see callers outside its PID namespace, so a killed writer stores half a value"
#define FOREIGN_REMEDY "let the mount share their namespace: shareProcessNamespace, hostPID or --pid"

static struct caveats own;

void caveats_print(const struct caveats *caveats, char text[static CAVEATS_SIZE])
{
	const bool untraced = caveats->is_untraced;
	const unsigned kernel = caveats->kernel;
	const struct {
		bool applies;
		const char *line;
	} rows[] = {
		{caveats->met_foreign, "foreign: " FOREIGN "; " FOREIGN_REMEDY},
		{caveats->met_hidden, "hidepid: /proc hides callers, so they cannot write keys; give clogd its group"},
		{untraced, "untraced: clogd may not trace other users, so some closes return before their commit"},
		{kernel < 615 && untraced, "linux-6.14: a failed handler's child keeps its job"},
		{kernel < 609, "linux-6.8: a crash of clogd ends the mount's open files"},
		{kernel < 606 && (untraced || caveats->met_foreign), "linux-6.5: splice(2) can stall its pipe"},
		{kernel < 602 && untraced, "linux-6.1: the close of timeout(1) and the like returns before its commit"},
		{kernel < 516, "linux-5.15: every close waits for clogd, and fails once clogd has stopped"},
		{kernel < 514, "linux-5.13: even root cannot see which close is the last, as in 'untraced'"},
		{kernel < 510, "linux-5.9: this kernel is not supported"},
	};
	size_t size = 0;
	text[0] = '\0';
	for (size_t i = 0; caveats->has_mount && i < sizeof rows / sizeof rows[0]; i++)
		if (rows[i].applies)
			size += (size_t)snprintf(text + size, CAVEATS_SIZE - size, "%s\n", rows[i].line);
}

const char *fs_caveats(void)
{
	static char text[CAVEATS_SIZE + SPOOL_STATUS_SIZE + BUFFERED_NOTICE_SIZE];
	caveats_print(&own, text);
	memcpy(text + strlen(text), spool_status(), SPOOL_STATUS_SIZE);
	memcpy(text + strlen(text), buffered_notice(), BUFFERED_NOTICE_SIZE);
	return text;
}

static bool may_trace(void)
{
	struct __user_cap_header_struct head = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};
	return syscall(SYS_capget, &head, sets) == 0 && (sets[0].effective & CAP_TO_MASK(CAP_SYS_PTRACE)) != 0;
}

static void list_mount(struct fs *fs, const char *machine)
{
	char place[SERVICE_MOUNT_PLACE_SIZE];
	if (snprintf(place, sizeof place, "%s:%s", machine, fs->folder.path) > 0)
		service_mount_add(&fs->caveats.listed, fs->service,
		                  fs->keep.head->sends_flock ? SERVICE_MOUNT_LOW_LEVEL : SERVICE_MOUNT_OLD_MOUNT,
		                  place);
}

void caveats_note_mount(struct fs *fs, bool allows_others)
{
	struct utsname system = {0};
	char *minor;
	uname(&system);
	own.kernel = 100 * (unsigned)strtoul(system.release, &minor, 10);
	own.kernel += *minor == '.' ? (unsigned)strtoul(minor + 1, NULL, 10) : 0;
	own.is_untraced = own.is_untraced || (allows_others && !may_trace());
	own.has_mount = true;
	list_mount(fs, system.nodename);
}

void caveats_note_hidden(void)
{
	own.met_hidden = true;
}

/* Gives a user one line about a limitation, however often the user meets it. */
static void tell_once(struct fs *fs, struct caveats_told *told, uid_t user, const char *effect, const char *advice)
{
	for (uint32_t i = 0; i < told->count; i++)
		if (told->users[i] == user)
			return;
	if (told->count == CAVEATS_TOLD_MAX)
		return;
	told->users[told->count++] = user;
	refusals_note(&fs->refusals, user, ".", "%s%s", effect, advice);
}

void caveats_note_open(struct fs *fs, fuse_req_t req, bool is_key)
{
	const struct fuse_ctx *const caller = fuse_req_ctx(req);
	if (is_key && !fs->keep.head->sends_flock)
		tell_once(fs, &fs->caveats.told_old_mount, caller->uid,
		          "flock on a key does not lock for the cluster: ",
		          service_mount_cause_advice(SERVICE_MOUNT_OLD_MOUNT));
	if (caller->pid != 0)
		return;
	if (fs->caveats.told_foreign.count == 0)
		observe_event(OBSERVE_WARNING, "callers_foreign", OBSERVE_TEXT("folder", fs->folder.path),
		              OBSERVE_TEXT("effect", FOREIGN), OBSERVE_TEXT("advice", FOREIGN_REMEDY));
	own.met_foreign = true;
	tell_once(fs, &fs->caveats.told_foreign, caller->uid, FOREIGN "; ", FOREIGN_REMEDY);
}
