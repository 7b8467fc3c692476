/* commit: which sources a program was built from. The build generates the definition. */
#ifndef CLOG_CMD_OPTIONS_COMMIT_H
#define CLOG_CMD_OPTIONS_COMMIT_H

/* Git's short name of the commit, with "-dirty" if files were changed; "unknown" without a repository. */
extern const char commit_name[];

#endif
