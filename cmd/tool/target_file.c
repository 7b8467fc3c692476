/* Reads the user's configuration file, a YAML mapping with the server and the credentials. */
#include "cmd/tool/target.h"

#include "base/channel/local.h"
#include "base/error/error.h"
#include "cmd/tool/nearby.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <yaml.h>

enum { SERVER, TLS, TOKEN_FILE, HISTORY, KEY_COUNT };

static const char *const keys[KEY_COUNT] = {"server", "tls", "token-file", "history"};

struct file {
	const char *path;
	const char *home; /* the user's home folder; NULL: unknown */
	char values[KEY_COUNT][PATH_MAX];
};

static int refuse(const struct file *file, yaml_mark_t mark, const char *what, const char *fault,
                  struct clog_error *err)
{
	return clog_error_set(err, -EINVAL, "%s, line %zu: %s %s", file->path, mark.line + 1, what, fault);
}

/* Returns a node's string, or NULL if it is not a scalar, is empty or contains a NUL. */
static const char *text_of(const yaml_node_t *node)
{
	const char *const text = node->type == YAML_SCALAR_NODE ? (const char *)node->data.scalar.value : NULL;
	return text != NULL && text[0] != '\0' && strlen(text) == node->data.scalar.length ? text : NULL;
}

static int take_pair(struct file *file, const yaml_node_t *key, const yaml_node_t *value, struct clog_error *err)
{
	const char *const name = text_of(key) != NULL ? text_of(key) : "this", *const text = text_of(value);
	int found = 0, size;
	while (found < KEY_COUNT && strcmp(name, keys[found]) != 0)
		found++;
	if (found == KEY_COUNT)
		return refuse(file, key->start_mark, name,
		              "is not a known key: expected server, tls, token-file or history", err);
	char *const stored = file->values[found];
	if (stored[0] != '\0')
		return refuse(file, key->start_mark, name, "is set twice", err);
	if (text == NULL)
		return refuse(file, key->start_mark, name,
		              found == SERVER ? "must be HOST:PORT or a comma-separated list of such addresses"
		                              : "must be a path",
		              err);
	if (found == SERVER || text[0] == '/' || (found == HISTORY && text[strcspn(text, ":/")] == ':'))
		size = snprintf(stored, PATH_MAX, "%s", text);
	else if (strncmp(text, "~/", 2) == 0 && file->home != NULL)
		size = snprintf(stored, PATH_MAX, "%s%s", file->home, text + 1);
	else
		size = snprintf(stored, PATH_MAX, "%.*s/%s", (int)(strrchr(file->path, '/') - file->path), file->path,
		                text);
	return size < PATH_MAX ? 0 : refuse(file, key->start_mark, name, "is too long", err);
}

/* Parses the next YAML document into *file. Returns 0, a negative errno, or 1 at the end of the text. */
static int take_document(struct file *file, yaml_parser_t *parser, struct clog_error *err)
{
	yaml_document_t document;
	if (!yaml_parser_load(parser, &document))
		return refuse(file, parser->problem_mark,
		              "invalid YAML:", parser->problem != NULL ? parser->problem : "out of memory", err);
	const yaml_node_t *const root = yaml_document_get_root_node(&document);
	int rc = root == NULL;
	if (root != NULL && root->type != YAML_MAPPING_NODE)
		rc = refuse(file, root->start_mark, "expected", "KEY: VALUE", err);
	for (ptrdiff_t i = 0; rc == 0 && i < root->data.mapping.pairs.top - root->data.mapping.pairs.start; i++)
		rc = take_pair(file, yaml_document_get_node(&document, root->data.mapping.pairs.start[i].key),
		               yaml_document_get_node(&document, root->data.mapping.pairs.start[i].value), err);
	yaml_document_delete(&document);
	return rc;
}

static int read_file(struct file *file, struct clog_error *err)
{
	unsigned char text[TARGET_FILE_SIZE_MAX + 1];
	yaml_parser_t parser;
	FILE *const stream = fopen(file->path, "re");
	/* Ignore an unreachable file: after setpriv or su, HOME may still be another user's folder. */
	if (stream == NULL &&
	    (errno == ENOENT || errno == ENOTDIR || (errno == EACCES && access(file->path, F_OK) != 0)))
		return 0;
	if (stream == NULL)
		return clog_error_path(err, -errno, "%s", file->path);
	const size_t size = fread(text, 1, sizeof text, stream);
	const int error = ferror(stream) ? errno : size == sizeof text ? EFBIG : 0;
	fclose(stream);
	if (error != 0)
		return clog_error_path(err, -error, "%s", file->path);
	if (!yaml_parser_initialize(&parser))
		return clog_error_set(err, -ENOMEM, "out of memory");
	yaml_parser_set_input_string(&parser, text, size);
	int rc = 0;
	while (rc == 0)
		rc = take_document(file, &parser, err);
	yaml_parser_delete(&parser);
	return rc < 0 ? rc : 0;
}

static bool are_local(const char *servers)
{
	char list[PATH_MAX];
	struct local_address address;
	snprintf(list, sizeof list, "%s", servers);
	for (char *rest = list, *server; (server = strsep(&rest, ",")) != NULL;)
		if (local_parse(server, &address, NULL) == 0)
			return false;
	return true;
}

/* Takes the servers from the file in a folder that `clog cert client` has written, unless the default one is there. */
static void take_from_folder(struct target *target)
{
	static struct file file;
	char path[PATH_MAX];
	snprintf(path, sizeof path, "%s/config.yaml", target->tls_folder);
	file = (struct file){.path = path};
	const int rc = nearby_port_is_open() ? 0 : read_file(&file, NULL); /* a bad file does no harm here */
	file.path = NULL;
	if (rc == 0 && file.values[SERVER][0] != '\0') {
		target->servers = file.values[SERVER];
		target->servers_told = true;
	}
}

int target_complete(struct target *target, target_lookup_cb lookup, void *arg, struct clog_error *err)
{
	static struct file file;
	const char *const base = lookup("XDG_CONFIG_HOME", arg), *const home = lookup("HOME", arg);
	char path[PATH_MAX] = "";
	file = (struct file){.path = path, .home = home != NULL && home[0] == '/' ? home : NULL};
	if (base != NULL && base[0] == '/')
		snprintf(path, sizeof path, "%s/" TARGET_FILE, base);
	else if (file.home != NULL)
		snprintf(path, sizeof path, "%s/.config/" TARGET_FILE, home);
	const int rc = path[0] != '\0' ? read_file(&file, err) : 0;
	file.path = NULL;
	if (rc != 0)
		return rc;
	/* Never send the file's token unencrypted to a server that was named outside the file. */
	const bool foreign = target->servers_told &&
	                     strncmp(target->servers, CLIENT_PLAINTEXT, strlen(CLIENT_PLAINTEXT)) == 0;
	if (!target->servers_told && file.values[SERVER][0] != '\0') {
		target->servers = file.values[SERVER];
		target->servers_told = true;
	}
	/* A local address needs no credentials. */
	const bool applies = !foreign && !are_local(target->servers);
	if (applies && target->tls_folder == NULL && file.values[TLS][0] != '\0')
		target->tls_folder = file.values[TLS];
	if (applies && target->token_file == NULL && file.values[TOKEN_FILE][0] != '\0')
		target->token_file = file.values[TOKEN_FILE];
	target->history = file.values[HISTORY][0] != '\0' ? file.values[HISTORY] : NULL;
	target->search = !target->servers_told && target->tls_folder == NULL && target->token_file == NULL;
	if (!target->servers_told && target->tls_folder != NULL)
		take_from_folder(target);
	return 0;
}
