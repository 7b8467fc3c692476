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
	static char text[CAVEATS_SIZE];
	caveats_print(&own, text);
	return text;
}

static bool may_trace(void)
{
	struct __user_cap_header_struct head = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};
	return syscall(SYS_capget, &head, sets) == 0 && (sets[0].effective & CAP_TO_MASK(CAP_SYS_PTRACE)) != 0;
}

void caveats_note_mount(bool allows_others)
{
	struct utsname system = {0};
	char *minor;
	uname(&system);
	own.kernel = 100 * (unsigned)strtoul(system.release, &minor, 10);
	own.kernel += *minor == '.' ? (unsigned)strtoul(minor + 1, NULL, 10) : 0;
	own.is_untraced = own.is_untraced || (allows_others && !may_trace());
	own.has_mount = true;
}

void caveats_note_hidden(void)
{
	own.met_hidden = true;
}

void caveats_note_open(struct fs *fs, fuse_req_t req)
{
	const struct fuse_ctx *const caller = fuse_req_ctx(req);
	if (caller->pid != 0)
		return;
	if (fs->told_foreign_count == 0)
		observe_event(OBSERVE_WARNING, "callers_foreign", OBSERVE_TEXT("folder", fs->folder.path),
		              OBSERVE_TEXT("effect", FOREIGN), OBSERVE_TEXT("advice", FOREIGN_REMEDY));
	own.met_foreign = true;
	for (uint32_t i = 0; i < fs->told_foreign_count; i++)
		if (fs->told_foreign[i] == caller->uid)
			return;
	if (fs->told_foreign_count == FS_TOLD_USERS_MAX)
		return;
	fs->told_foreign[fs->told_foreign_count++] = caller->uid;
	refusals_note(&fs->refusals, caller->uid, ".", FOREIGN "; " FOREIGN_REMEDY);
}
