/* A program of a user's: appends the records TAG 0, TAG 1 and so on, until its stdin ends, and prints how many they
 * were.
 *
 *   appender SERVERS TLS TAG */
#include <clog.h>

#include <poll.h>
#include <stdio.h>
#include <string.h>

int main(int argc, char *argv[])
{
	char sentence[CLOG_SENTENCE_SIZE], record[100];
	struct clog_log *log;
	struct pollfd stdin_end = {.fd = 0, .events = POLLIN};
	unsigned long count = 0;
	if (argc != 4)
		return 2;
	const struct clog_options options = {.servers = argv[1], .tls_folder = argv[2]};
	int error = clog_open(&log, &options, sentence);
	if (error != 0) {
		fprintf(stderr, "%s\n", sentence);
		return 1;
	}
	for (; error == 0 && poll(&stdin_end, 1, 0) == 0; count++) {
		snprintf(record, sizeof record, "%s %lu\n", argv[3], count);
		error = clog_append(log, record, strlen(record), NULL);
	}
	if (error != 0)
		fprintf(stderr, "append %lu: %s\n", count, clog_sentence(log));
	else
		printf("%lu\n", count);
	clog_close(log);
	return error != 0;
}
