#include "cmd/options/guess.h"

#include "cmd/options/options.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define LISTENERS "to listen for clients, set the option 'http', 'grpc' or 'kafka' to HOST:PORT"
#define RETENTION "retention is set for each log: see 'clog help retain'"
#define CERTIFICATES "set the option 'tls' to the folder with ca.pem, cert.pem and key.pem"
#define MEMBERS "set the option 'peer' to this member's HOST:PORT, and 'join' to those of the others"
#define STOP "to stop clogd, unmount its folder or send it SIGTERM"
#define BACKGROUND "clogd stays in the foreground unless you pass --background"

/* How other servers' options begin, and what to do in clog. */
static const char *const foreign[][2] = {
	{"port", LISTENERS},     {"listen", LISTENERS},      {"bind", LISTENERS},    {"host", LISTENERS},
	{"addr", LISTENERS},     {"ret", RETENTION},         {"cert", CERTIFICATES}, {"tls-c", CERTIFICATES},
	{"tls-k", CERTIFICATES}, {"ssl", CERTIFICATES},      {"peers", MEMBERS},     {"cluster", MEMBERS},
	{"members", MEMBERS},    {"seed", MEMBERS},          {"replica", MEMBERS},   {"daemon", BACKGROUND},
	{"detach", BACKGROUND},  {"foreground", BACKGROUND}, {"stop", STOP},
};

static bool same(char typed, char letter)
{
	return (typed == '_' ? '-' : tolower((unsigned char)typed)) == letter;
}

/* Counts the letters that the two words share at their starts and ends. Returns 0 unless the typed word begins with the
 * name, as data-dir does, or differs from it in one letter or by a swap. */
static size_t likeness(const char *typed, size_t size, const char *name, size_t name_size)
{
	size_t head = 0, tail = 0;
	while (head < size && head < name_size && same(typed[head], name[head]))
		head++;
	while (head + tail < size && head + tail < name_size &&
	       same(typed[size - tail - 1], name[name_size - tail - 1]))
		tail++;
	const size_t shared = head + tail;
	const bool swapped = size == name_size && shared + 2 == size && same(typed[head], name[head + 1]) &&
	                     same(typed[head + 1], name[head]);
	return head == name_size || swapped || (shared + 1 >= size && shared + 1 >= name_size) ? shared : 0;
}

const char *guess_option(const char *typed, const char *dashes, const char *otherwise, char advice[GUESS_SIZE])
{
	const char *const word = typed + strspn(typed, "-");
	const size_t size = strcspn(word, "=");
	size_t best = 0;
	for (size_t i = 0; i < sizeof foreign / sizeof foreign[0]; i++)
		if (strncmp(word, foreign[i][0], strlen(foreign[i][0])) == 0)
			return foreign[i][1];
	/* The help names every option. */
	for (const char *name = strstr(options_help, "--"); name != NULL; name = strstr(name, "--")) {
		name += 2;
		const size_t name_size = strspn(name, "abcdefghijklmnopqrstuvwxyz-");
		const size_t score = likeness(word, size, name, name_size);
		if (word == typed + strlen(dashes) && size == name_size && memcmp(word, name, size) == 0)
			return "this option works only on the command line";
		if (score > best) {
			best = score;
			snprintf(advice, GUESS_SIZE, "did you mean '%s%.*s'?", dashes, (int)name_size, name);
		}
	}
	return best > 0 ? advice : otherwise;
}

const char *guess_argument(const char *word, const char *before)
{
	if (strcmp(word, "stop") == 0 || strcmp(word, "restart") == 0)
		return STOP;
	if (before[0] == '-' && strchr(before, '=') == NULL)
		return "check whether an earlier option lacks its value, and write a switch as --NAME or --NAME=no";
	return "clogd takes only options with one value each, as in '--data DIR --join A,B'; commands belong to 'clog'";
}
