#include "cmd/lifecycle/signals.h"

#include "base/error/error.h"

#include <errno.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

static void readable(uv_poll_t *poll, int status, int events)
{
	const struct signals *const signals = poll->data;
	struct signalfd_siginfo info;
	while (signals->take != NULL && read(signals->fd, &info, sizeof info) == sizeof info)
		signals->take(signals->arg, (int)info.ssi_signo);
}

static sigset_t set_of(bool stops)
{
	sigset_t set;
	sigemptyset(&set);
	sigaddset(&set, SIGUSR2);
	if (stops) {
		sigaddset(&set, SIGTERM);
		sigaddset(&set, SIGINT);
	}
	return set;
}

void signals_hold(bool stops)
{
	const sigset_t set = set_of(stops);
	pthread_sigmask(SIG_BLOCK, &set, NULL);
}

bool signals_stop_pending(void)
{
	sigset_t set;
	return sigpending(&set) == 0 && (sigismember(&set, SIGTERM) == 1 || sigismember(&set, SIGINT) == 1);
}

int signals_open(struct signals *signals, uv_loop_t *loop, void (*take)(void *arg, int number), void *arg,
                 struct clog_error *err)
{
	struct sigaction hangup;
	sigset_t set = set_of(true);
	sigaction(SIGHUP, NULL, &hangup);
	if (hangup.sa_handler != SIG_IGN)
		sigaddset(&set, SIGHUP);
	pthread_sigmask(SIG_BLOCK, &set, NULL);
	const int fd = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
	const int status = fd < 0 ? -errno : uv_poll_init(loop, &signals->poll, fd);
	if (status < 0) {
		if (fd >= 0)
			close(fd);
		return clog_error_set(err, status, "cannot install the signal handlers: %s", uv_strerror(status));
	}
	signals->poll.data = signals;
	signals->fd = fd;
	signals->take = take;
	signals->arg = arg;
	uv_poll_start(&signals->poll, UV_READABLE, readable);
	return 0;
}

void signals_close(struct signals *signals)
{
	if (signals->take == NULL)
		return;
	signals->take = NULL;
	uv_close((uv_handle_t *)&signals->poll, NULL);
	close(signals->fd);
}
