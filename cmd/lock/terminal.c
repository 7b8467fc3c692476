#include "cmd/lock/terminal.h"

#include <fcntl.h>
#include <unistd.h>

void terminal_open(struct terminal *terminal)
{
	*terminal = (struct terminal){.fd = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC), .owner = getpgrp()};
}

bool terminal_is_interactive(void)
{
	return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
}

bool terminal_lend(const struct terminal *terminal, pid_t group)
{
	return tcgetpgrp(terminal->fd) == terminal->owner && tcsetpgrp(terminal->fd, group) == 0;
}

bool terminal_take_back(const struct terminal *terminal, pid_t group)
{
	if (tcgetpgrp(terminal->fd) != group)
		return false;
	tcsetpgrp(terminal->fd, terminal->owner);
	return true;
}
