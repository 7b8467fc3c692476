/* acl: the rules lie sorted by subject and object, each pair once with all actions that some line lets it do. */
#include "base/auth/acl.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "base/search/search.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ANY "*"
#define RULE_SIZE_MIN 8u    /* bytes of the shortest, "p,a,b,*", and the end of its line */
#define FIELDS 4u           /* of a rule */
#define LINE_SIZE_MAX 1024u /* bytes of an unfinished line that can become a rule */
#define ENDING_SIZE_MAX 8u

struct rule {
	enum auth_kind kind; /* AUTH_NOBODY: any */
	const char *name;    /* "*": any */
	const char *object;  /* likewise */
	unsigned actions;    /* bits */
};

/* The rules for one kind and name. */
struct subject {
	const struct rule *rules; /* sorted by object */
	size_t count;
	unsigned anywhere;   /* the actions of all of them */
	unsigned everywhere; /* the actions of the rule for all objects */
};

struct acl {
	struct rule *rules;
	size_t count;
	struct subject *subjects; /* sorted */
	size_t subject_count;
	/* By kind, the subjects that match without a search, or NULL: `*`, `user:*` and the like, and `anonymous`. */
	const struct subject *general[AUTH_ANONYMOUS + 1];
	bool names_users;
	bool names_read;
	bool strict; /* refuse what was taken once, and means something else than it seems to */
	char text[]; /* what the rules point into */
};

bool acl_is_name(const char *text, size_t size)
{
	if (size == 0 || size >= AUTH_NAME_SIZE)
		return false;
	for (size_t i = 0; i < size; i++)
		if (text[i] <= ' ' || text[i] > '~' || text[i] == ',' || text[i] == '"' || text[i] == '*')
			return false;
	return true;
}

static bool is_any_or_name(const char *text)
{
	return strcmp(text, ANY) == 0 || acl_is_name(text, strlen(text));
}

static int fail(unsigned line, const char *reason, struct clog_error *err)
{
	return clog_error_as(err, REFUSAL_INVALID_RULE, "line %u: %s", line, reason);
}

/* Cuts the blanks off at both ends. */
static char *trim(char *text)
{
	text += strspn(text, " \t");
	size_t size = strlen(text);
	while (size > 0 && (text[size - 1] == ' ' || text[size - 1] == '\t' || text[size - 1] == '\r'))
		size--;
	text[size] = '\0';
	return text;
}

/* A number as auth_text writes it: no other text is the same user. */
static bool is_uid(const char *text)
{
	const size_t size = strlen(text);
	return size <= 10 && (text[0] != '0' || size == 1) && strtoull(text, NULL, 10) < UINT32_MAX;
}

static int read_user(struct acl *acl, const char *name, unsigned line, struct clog_error *err)
{
	if (name[strspn(name, "0123456789")] != '\0')
		acl->names_users = acl->names_users || strcmp(name, ANY) != 0;
	else if (name[0] != '\0' && !is_uid(name))
		return fail(line, "invalid user ID: expected a decimal number up to 4294967294, without leading zeros",
		            err);
	return 0;
}

static int read_subject(struct acl *acl, struct rule *rule, const char *text, unsigned line, struct clog_error *err)
{
	static const struct {
		const char *prefix;
		enum auth_kind kind;
	} kinds[] = {{"user:", AUTH_USER}, {"cert:", AUTH_CERTIFICATE}, {"jwt:", AUTH_JWT}, {"token:", AUTH_TOKEN}};
	rule->kind = strcmp(text, ANY) == 0 ? AUTH_NOBODY : AUTH_CERTIFICATE;
	rule->name = text;
	bool found = false;
	for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
		if (strncmp(text, kinds[i].prefix, strlen(kinds[i].prefix)) == 0) {
			rule->kind = kinds[i].kind;
			rule->name = text + strlen(kinds[i].prefix);
			found = true;
		}
	if (strcmp(text, AUTH_ANONYMOUS_NAME) == 0)
		rule->kind = AUTH_ANONYMOUS;
	if (rule->kind == AUTH_TOKEN)
		return fail(line, "a rule cannot name a token: a token's rights are set when it is created", err);
	if (!found && strchr(text, ':') != NULL)
		return fail(line, "unknown kind of subject: expected user:, cert: or jwt:", err);
	if (!is_any_or_name(rule->name))
		return fail(line,
		            "invalid subject: expected user:NAME, cert:NAME, jwt:NAME or *, where NAME is 1 to 255 "
		            "ASCII characters without spaces, double quotes or *",
		            err);
	return rule->kind == AUTH_USER ? read_user(acl, rule->name, line, err) : 0;
}

static int read_action(struct rule *rule, const char *text, unsigned line, struct clog_error *err)
{
	if (strcmp(text, ANY) == 0) {
		rule->actions = AUTH_ALL_ACTIONS;
		return 0;
	}
	for (unsigned action = 0; action < AUTH_ACTION_COUNT; action++)
		if (strcmp(text, auth_action_name((enum auth_action)action)) == 0) {
			rule->actions = AUTH_BIT(action);
			return 0;
		}
	return fail(line, "invalid action: expected produce, read, consume, observe, admin or *", err);
}

/* Whether a name is in apostrophes, which it may have. */
static bool is_quoted(const char *name)
{
	const size_t size = strlen(name);
	return size > 1 && name[0] == '\'' && name[size - 1] == '\'';
}

static bool is_ascii(const char *text)
{
	while (*text != '\0' && (unsigned char)*text < 0x80)
		text++;
	return *text == '\0';
}

static int read_rule(struct acl *acl, char *text, unsigned line, struct clog_error *err)
{
	char *fields[FIELDS];
	size_t count = 0;
	for (char *rest = text, *field; (field = strsep(&rest, ",")) != NULL; count++)
		if (count < FIELDS)
			fields[count] = trim(field);
	if (strcmp(fields[0], "p") != 0)
		return fail(line, "expected a rule that starts with 'p,' or a comment that starts with '#'", err);
	if (count >= FIELDS && strchr(fields[3], '#') != NULL)
		return fail(line, "a comment must be on its own line", err);
	if (count != FIELDS)
		return fail(line, "invalid rule: expected 'p, SUBJECT, OBJECT, ACTION'", err);
	if (!is_ascii(fields[1]) || !is_ascii(fields[2]) || !is_ascii(fields[3]))
		return fail(line, "the rule contains a non-ASCII character", err);
	struct rule rule = {0};
	int status = read_subject(acl, &rule, fields[1], line, err);
	if (status == 0 && !is_any_or_name(fields[2]))
		status = fail(line, "invalid log name in the rule: expected a name or *", err);
	rule.object = fields[2];
	if (status == 0 && acl->strict && (is_quoted(rule.name) || is_quoted(rule.object)))
		status = fail(line, "remove the single quotes around the name", err);
	if (status == 0)
		status = read_action(&rule, fields[3], line, err);
	if (status == 0)
		acl->rules[acl->count++] = rule;
	acl->names_read = acl->names_read || rule.actions == AUTH_BIT(AUTH_READ);
	return status;
}

static int compare_subjects(const void *left, const void *right)
{
	const struct rule *const a = left, *const b = right;
	if (a->kind != b->kind)
		return a->kind < b->kind ? -1 : 1;
	return strcmp(a->name, b->name);
}

static int compare(const void *left, const void *right)
{
	const struct rule *const a = left, *const b = right;
	const int order = compare_subjects(a, b);
	return order != 0 ? order : strcmp(a->object, b->object);
}

/* Sorts, and makes one of the rules for the same subject and object. */
static void sort(struct acl *acl)
{
	size_t kept = 0;
	qsort(acl->rules, acl->count, sizeof acl->rules[0], compare);
	for (size_t i = 0; i < acl->count; i++)
		if (kept > 0 && compare(&acl->rules[kept - 1], &acl->rules[i]) == 0)
			acl->rules[kept - 1].actions |= acl->rules[i].actions;
		else
			acl->rules[kept++] = acl->rules[i];
	acl->count = kept;
}

static int group_subjects(struct acl *acl, struct clog_error *err)
{
	struct subject *subject = NULL;
	acl->subjects = calloc(acl->count + 1, sizeof acl->subjects[0]);
	if (acl->subjects == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	for (const struct rule *rule = acl->rules; rule < acl->rules + acl->count; rule++) {
		if (subject == NULL || compare_subjects(subject->rules, rule) != 0) {
			subject = &acl->subjects[acl->subject_count++];
			subject->rules = rule;
		}
		subject->count++;
		subject->anywhere |= rule->actions;
		if (strcmp(rule->object, ANY) == 0)
			subject->everywhere = rule->actions;
		if (rule->kind == AUTH_ANONYMOUS || strcmp(rule->name, ANY) == 0)
			acl->general[rule->kind] = subject;
	}
	return 0;
}

static int read_text(struct acl *acl, size_t size, struct clog_error *err)
{
	unsigned line = 0;
	for (char *rest = acl->text, *at; (at = strsep(&rest, "\n")) != NULL;) {
		line++;
		const char *const end = rest != NULL ? rest - 1 : acl->text + size;
		if (strlen(at) != (size_t)(end - at))
			return fail(line, "unexpected NUL byte", err);
		at = trim(at);
		const int status = at[0] == '\0' || at[0] == '#' ? 0 : read_rule(acl, at, line, err);
		if (status < 0)
			return status;
	}
	sort(acl);
	return group_subjects(acl, err);
}

static int create(struct acl **out, const char *text, size_t size, bool strict, struct clog_error *err)
{
	if (parse_is_utf16(text, size))
		return clog_error_set(err, -EINVAL, "line 1: the access list is in UTF-16; save it as UTF-8");
	if (size > AUTH_ACL_SIZE_MAX)
		return clog_error_set(err, -EMSGSIZE, "the access list is too large (at most %u bytes)",
		                      AUTH_ACL_SIZE_MAX);
	struct acl *const acl = malloc(sizeof *acl + size + 1);
	if (acl == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	*acl = (struct acl){.strict = strict, .rules = calloc((size + 1) / RULE_SIZE_MIN + 1, sizeof acl->rules[0])};
	int status = acl->rules == NULL ? clog_error_set(err, -ENOMEM, "out of memory") : 0;
	if (size > 0)
		memcpy(acl->text, text, size);
	acl->text[size] = '\0';
	auth_acl_clean(acl->text, size);
	if (status == 0)
		status = read_text(acl, size, err);
	if (status < 0)
		acl_destroy(acl);
	else
		*out = acl;
	return status;
}

int acl_create(struct acl **out, const char *text, size_t size, struct clog_error *err)
{
	return create(out, text, size, false, err);
}

void acl_destroy(struct acl *acl)
{
	if (acl == NULL)
		return;
	free(acl->subjects);
	free(acl->rules);
	free(acl);
}

static const struct subject *find_subject(const struct acl *acl, enum auth_kind kind, const char *name)
{
	const struct rule wanted = {.kind = kind, .name = name};
	const struct subject *const all = acl->subjects;
	const size_t at = SEARCH_FIRST(i, 0, acl->subject_count, compare_subjects(all[i].rules, &wanted) >= 0);
	return at < acl->subject_count && compare_subjects(all[at].rules, &wanted) == 0 ? &all[at] : NULL;
}

/* The actions of the subject's rule for exactly this object. */
static unsigned actions_on(const struct subject *subject, const char *object)
{
	const struct rule *const rules = subject->rules;
	const size_t at = SEARCH_FIRST(i, 0, subject->count, strcmp(rules[i].object, object) >= 0);
	return at < subject->count && strcmp(rules[at].object, object) == 0 ? rules[at].actions : 0;
}

static bool has(const struct subject *subject, unsigned actions, const char *object)
{
	char topic[AUTH_NAME_SIZE];
	if (subject == NULL || !(subject->anywhere & actions))
		return false;
	if (object == NULL || (subject->everywhere & actions) || (actions_on(subject, object) & actions))
		return true;
	const size_t size = strcspn(object, "@");
	if (object[size] == '\0' || size >= sizeof topic)
		return false;
	*(char *)mempcpy(topic, object, size) = '\0';
	return (actions_on(subject, topic) & actions) != 0;
}

bool acl_permits_some(const struct acl *acl, enum auth_kind kind, const char *name, unsigned actions,
                      const char *object)
{
	assert(kind != AUTH_NOBODY && kind != AUTH_TOKEN);
	if (kind == AUTH_ANONYMOUS)
		return has(acl->general[AUTH_ANONYMOUS], actions, object);
	if (has(acl->general[AUTH_NOBODY], actions, object) || has(acl->general[kind], actions, object) ||
	    has(find_subject(acl, kind, name), actions, object))
		return true;
	/* Earlier versions read the subject `anonymous` as a certificate's name. So they accept a list that has it, and
	 * such a certificate keeps its rights here. */
	return kind == AUTH_CERTIFICATE && strcmp(name, AUTH_ANONYMOUS_NAME) == 0 &&
	       has(acl->general[AUTH_ANONYMOUS], actions, object);
}

bool acl_permits(const struct acl *acl, enum auth_kind kind, const char *name, enum auth_action action,
                 const char *object)
{
	return acl_permits_some(acl, kind, name, AUTH_BIT(action), object);
}

bool acl_names_users(const struct acl *acl)
{
	return acl->names_users;
}

bool acl_names_read(const struct acl *acl)
{
	return acl->names_read;
}

int auth_acl_check(const char *text, size_t size, struct clog_error *err)
{
	struct acl *acl = NULL;
	const int status = create(&acl, text, size, true, err);
	if (status == 0)
		acl_destroy(acl);
	return status;
}

int auth_acl_keeps(const char *text, size_t size, const struct auth_principal *author, const char *log,
                   struct clog_error *err)
{
	char name[AUTH_TEXT_SIZE];
	struct acl *acl;
	/* Of users only root and the owner may admin, and no list takes that from them; a token has what it was granted. */
	if (author->kind != AUTH_CERTIFICATE && author->kind != AUTH_JWT && author->kind != AUTH_ANONYMOUS)
		return 0;
	bool keeps = author->kind == AUTH_CERTIFICATE;
	if (size > 0) {
		const int status = acl_create(&acl, text, size, err);
		if (status < 0)
			return status;
		keeps = acl_permits(acl, author->kind, author->name, AUTH_ADMIN, log);
		acl_destroy(acl);
	}
	/* The name comes last: where there is little room, the advice is what counts. */
	return keeps ? 0
	             : clog_error_set(err, -EINVAL,
	                              "this change removes your own 'admin' right; add --force to lock yourself out "
	                              "(HTTP: ?force=true), or add a rule for %s",
	                              auth_text(author, name));
}

/* Whether the line is a rule once this is added. */
static bool ends_well(const char *line, size_t size, const char *ending)
{
	char whole[LINE_SIZE_MAX + ENDING_SIZE_MAX];
	const size_t ending_size = strlen(ending);
	assert(size <= LINE_SIZE_MAX && ending_size <= ENDING_SIZE_MAX);
	memcpy(whole, line, size);
	memcpy(whole + size, ending, ending_size);
	return auth_acl_check(whole, size + ending_size, NULL) == 0;
}

/* Whether there is anything that makes the line a rule. */
static bool may_go_on(const char *line, size_t size)
{
	static const char *const endings[] = {",a,a,*", "a,a,*", ",a,*", "a,*", ",*", "*"};
	if (size > LINE_SIZE_MAX)
		return false;
	for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++)
		if (ends_well(line, size, endings[i]))
			return true;
	for (unsigned action = 0; action < AUTH_ACTION_COUNT; action++)
		for (const char *tail = auth_action_name((enum auth_action)action); *tail != '\0'; tail++)
			if (ends_well(line, size, tail))
				return true;
	return false;
}

int auth_acl_check_begun(const char *text, size_t size, struct clog_error *err)
{
	const int status = auth_acl_check(text, size, err);
	const char *const newline = memrchr(text, '\n', size);
	const size_t finished = newline != NULL ? (size_t)(newline + 1 - text) : 0;
	if (status == -EINVAL && auth_acl_check(text, finished, NULL) == 0 &&
	    may_go_on(text + finished, size - finished))
		return 0;
	return status;
}
