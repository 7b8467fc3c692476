#include "cmd/consume/reason.h"

#include <fnmatch.h>
#include <string.h>

#define JAVA_THREAD "Exception in thread \""

static bool is(const struct reason *reason, const char *pattern)
{
	return fnmatch(pattern, reason->line, 0) == 0;
}

static void enter(struct reason *reason, enum reason_state state, const char *error)
{
	reason->state = state;
	reason->lines = 0;
	if (error != NULL)
		service_failure_copy(reason->error, error, strlen(error));
}

/* ---- Kinds of lines ---- */

/* "at f (file.js:1:2)", "at Main.f(Main.java:3)", "... 3 more", "from file.rb:2:in `f'" */
static bool is_frame(const struct reason *reason)
{
	return reason->is_indented && (is(reason, "at *:[0-9]*") || is(reason, "at *(*)*") ||
	                               is(reason, "... [0-9]* more") || is(reason, "from *:[0-9]*"));
}

/* "file.rb:1:in `f': mailbox full (RuntimeError)". Returns the text after the location, or NULL. */
static const char *ruby_error(const struct reason *reason)
{
	if (reason->is_indented || !is(reason, "*:[0-9]*:in [`']*': *"))
		return NULL;
	return strstr(strstr(reason->line, ":in "), "': ") + strlen("': ");
}

/* Java's 'Exception in thread "main" java.lang.Error: x'. Returns the text after the thread's name, or NULL. */
static const char *java_error(const struct reason *reason)
{
	return is(reason, JAVA_THREAD "*\" *") ? strstr(reason->line + strlen(JAVA_THREAD), "\" ") + 2 : NULL;
}

/* ---- States ---- */

/* Enters the trace that this line begins, if any. */
static bool begin_trace(struct reason *reason)
{
	const bool is_caret = reason->line[strspn(reason->line, "^")] == '\0' && (reason->locations & 2) != 0;
	if (is(reason, "Traceback (most recent call last):") || is(reason, "+ Exception Group Traceback (*):")) {
		enter(reason, REASON_PYTHON_FRAMES, NULL);
		reason->is_uncaught = false;
	} else if (is_caret) {
		enter(reason, REASON_NODE_HEAD, NULL);
	} else if (java_error(reason) != NULL) {
		enter(reason, REASON_HEADING, java_error(reason));
	} else if (!reason->is_indented && (is(reason, "panic: *") || is(reason, "fatal error: *"))) {
		enter(reason, REASON_HEADING, reason->line);
	} else if (ruby_error(reason) != NULL && !is(reason, "*': warning: *")) {
		/* Its causes follow an error in the same form. */
		const bool is_cause = reason->state == REASON_FRAMES || reason->state == REASON_MESSAGE;
		enter(reason, REASON_MESSAGE, is_cause && reason->is_ruby ? NULL : ruby_error(reason));
		reason->is_ruby = true;
		return true;
	} else {
		return false;
	}
	reason->is_ruby = false;
	return true;
}

static void follow_python(struct reason *reason)
{
	if (reason->lines == 1)
		reason->is_uncaught = is(reason, "*, in <module>") || is(reason, "*, in _run_module_as_main");
	if (is(reason, "| [! ]*")) /* of a group, whose members follow */
		enter(reason, REASON_FRAMES, reason->line + 2);
	else if (!reason->is_indented)
		enter(reason, reason->is_uncaught ? REASON_MESSAGE : REASON_FRAMES, reason->line);
}

static void follow_error(struct reason *reason)
{
	if (is_frame(reason) || is(reason, "Node.js v[0-9]*"))
		enter(reason, REASON_FRAMES, NULL);
	else if (is(reason, "goroutine [0-9]*\\[*\\]:"))
		enter(reason, REASON_FINAL, NULL);
	else if (reason->lines > REASON_MESSAGE_LINES_MAX)
		enter(reason, REASON_PLAIN, NULL);
}

static void follow_frames(struct reason *reason)
{
	if (is(reason, "Caused by: *"))
		enter(reason, REASON_HEADING, NULL);
	else if (!reason->is_indented && !is(reason, "}") && !is(reason, "Node.js v[0-9]*"))
		enter(reason, REASON_PLAIN, NULL);
}

static void follow(struct reason *reason)
{
	reason->lines++;
	switch (reason->state) {
	case REASON_PLAIN: /* a program has printed the trace itself */
		if (is_frame(reason) && reason->heading[0] != '\0')
			enter(reason, REASON_FRAMES, reason->heading);
		break;
	case REASON_NODE_HEAD:
		enter(reason, REASON_HEADING, reason->line);
		break;
	case REASON_HEADING:
	case REASON_MESSAGE:
		follow_error(reason);
		break;
	case REASON_FRAMES:
		follow_frames(reason);
		break;
	case REASON_PYTHON_FRAMES:
		follow_python(reason);
		break;
	case REASON_FINAL:
		break;
	}
}

static void end_line(struct reason *reason)
{
	while (reason->line_size > 0 && (unsigned char)reason->line[reason->line_size - 1] <= ' ')
		reason->line_size--;
	reason->line[reason->line_size] = '\0';
	if (reason->line_size > 0) {
		if (reason->state == REASON_FINAL || !begin_trace(reason))
			follow(reason);
		const char *const colon = strrchr(reason->line, ':');
		const bool is_location = colon != NULL && colon[1] != '\0' &&
		                         colon[1 + strspn(colon + 1, "0123456789")] == '\0';
		reason->locations = reason->locations << 1 | is_location;
		service_failure_copy(reason->last, reason->line, reason->line_size);
		if (!reason->is_indented)
			memcpy(reason->heading, reason->last, sizeof reason->heading);
	}
	reason->line_size = 0;
	reason->is_indented = false;
}

void reason_add(struct reason *reason, const char *bytes, size_t size)
{
	for (size_t i = 0; i < size; i++) {
		if (bytes[i] == '\n' || bytes[i] == '\r')
			end_line(reason);
		else if (reason->line_size == 0 && (unsigned char)bytes[i] <= ' ')
			reason->is_indented = true;
		else if (reason->line_size < sizeof reason->line - 1)
			reason->line[reason->line_size++] = (char)(bytes[i] != '\0' ? bytes[i] : ' ');
	}
}

void reason_find(const struct reason *reason, char line[SERVICE_FAILURE_SIZE])
{
	struct reason ended = *reason;
	end_line(&ended);
	const bool is_trace = ended.state == REASON_MESSAGE || ended.state == REASON_FRAMES ||
	                      ended.state == REASON_FINAL;
	memcpy(line, is_trace ? ended.error : ended.last, SERVICE_FAILURE_SIZE);
}
