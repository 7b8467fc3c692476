/* stop: lets a command finish its current work after SIGINT, SIGTERM or SIGHUP. */
#ifndef CLOG_CMD_OPTIONS_STOP_H
#define CLOG_CMD_OPTIONS_STOP_H

#include <signal.h>

/* The signal that has asked for a stop, or 0. The command polls it, and ends with init_die(stop_signal). */
extern volatile sig_atomic_t stop_signal;

/* Catches those of the three that are not ignored. A second signal of the same kind ends the process at once. */
void stop_catch_signals(void);

#endif
