#include "cmd/daemon/fusermount.h"

#include "base/error/error.h"

#include <errno.h>
#include <linux/capability.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define CONFIGURATION "/etc/fuse.conf"

static bool mounts_itself(void)
{
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};
	return syscall(SYS_capget, &header, sets) == 0 &&
	       (sets[CAP_TO_INDEX(CAP_SYS_ADMIN)].effective & CAP_TO_MASK(CAP_SYS_ADMIN)) != 0;
}

/* Whether fuse.conf has user_allow_other. Also true if we may not read the file, since fusermount3 still can. */
static bool others_are_allowed(void)
{
	char line[256], word[32];
	bool allowed = false;
	FILE *const file = fopen(CONFIGURATION, "re");
	if (file == NULL)
		return errno == EACCES;
	while (!allowed && fgets(line, sizeof line, file) != NULL)
		allowed = sscanf(line, " %31[^# \t\r\n]", word) == 1 && strcmp(word, "user_allow_other") == 0;
	fclose(file);
	return allowed;
}

int fusermount_check(const char *folder, bool served, bool allow_other, struct clog_error *err)
{
	if (mounts_itself())
		return 0;
	if (prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0) == 1 || prctl(PR_CAPBSET_READ, CAP_SYS_ADMIN, 0, 0, 0) == 0)
		return clog_error_set(err, -EPERM,
		                      "%s: not permitted to mount: neither clogd nor fusermount3 has CAP_SYS_ADMIN; "
		                      "grant it, or run without --mount",
		                      folder);
	if (allow_other && !others_are_allowed())
		return clog_error_set(err, -EPERM, "%s: --allow-other needs user_allow_other in " CONFIGURATION,
		                      folder);
	if (!served && access(folder, W_OK) != 0 && (errno == EACCES || errno == EPERM))
		return clog_error_set(
			err, -EACCES,
			"%s: fusermount3 needs write access to the mount point; choose a folder that you own", folder);
	return 0;
}
