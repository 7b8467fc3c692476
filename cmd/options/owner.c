#include "cmd/options/owner.h"

#include "base/error/error.h"
#include "base/parse/parse.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define NAME_SIZE 256
#define MODE_DIGITS_MAX 4
#define MODE_MAX 0666

/* Reads an id. The last number there is means none to the system's calls. */
static bool read_id(const char *text, uint32_t *id)
{
	uint64_t value;
	if (!parse_decimal(text, strlen(text), UINT32_MAX - 1, &value))
		return false;
	*id = (uint32_t)value;
	return true;
}

static int find_group(const char *name, const char *label, gid_t *group, struct clog_error *err)
{
	const struct group *const found = getgrnam(name);
	if (found != NULL)
		*group = found->gr_gid;
	else if (!read_id(name, group))
		return clog_error_set(err, -EINVAL, "%s: unknown group '%s'; see 'getent group'", label, name);
	return 0;
}

/* Gives the user's own group too, where it is known. */
static int find_user(const char *name, bool group_needed, const char *label, uid_t *user, gid_t *group,
                     struct clog_error *err)
{
	const struct passwd *found = getpwnam(name);
	if (found == NULL && !read_id(name, user))
		return clog_error_set(err, -EINVAL, "%s: unknown user '%s'; see 'getent passwd'", label, name);
	if (found == NULL)
		found = getpwuid(*user);
	if (found == NULL && group_needed)
		return clog_error_set(
			err, -EINVAL,
			"%s: no user has the id %s, so there is no default group; specify one as %s:GROUP", label, name,
			name);
	if (found != NULL) {
		*user = found->pw_uid;
		*group = found->pw_gid;
	}
	return 0;
}

int owner_parse(const char *text, const char *label, uid_t *user, gid_t *group, struct clog_error *err)
{
	char name[NAME_SIZE];
	const size_t size = strcspn(text, ":");
	const char *const group_name = text[size] == ':' ? text + size + 1 : NULL;
	if (size == 0 || size >= sizeof name || (group_name != NULL && group_name[0] == '\0'))
		return clog_error_set(err, -EINVAL, "%s: invalid owner '%s': expected USER or USER:GROUP", label, text);
	memcpy(name, text, size);
	name[size] = '\0';
	const int status = find_user(name, group_name == NULL, label, user, group, err);
	return status == 0 && group_name != NULL ? find_group(group_name, label, group, err) : status;
}

int owner_parse_mode(const char *text, const char *label, mode_t *mode, struct clog_error *err)
{
	/* YAML 1.2 and Python begin a number in octal with 0o. */
	const char *const digits = strncmp(text, "0o", 2) == 0 ? text + 2 : text;
	const size_t size = strlen(digits);
	*mode = (mode_t)strtoul(digits, NULL, 8);
	if (size == 0 || size > MODE_DIGITS_MAX || strspn(digits, "01234567") != size ||
	    (*mode & ~(mode_t)MODE_MAX) != 0)
		return clog_error_set(err, -EINVAL,
		                      "%s: invalid mode '%s': expected octal permissions of at most 666, such as 640",
		                      label, text);
	return 0;
}
