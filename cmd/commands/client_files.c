#include "cmd/commands/client_files.h"

#include "base/buffer/buffer.h"
#include "base/channel/channel.h"
#include "base/error/error.h"
#include "base/tls/tls.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CONFIGURATION "config.yaml"
#define BROKERS "BROKERS" /* the placeholder for the brokers' addresses in a template */
#define SCRIPT_BROKERS " -b '"
#define BLANKS " \t\r\n"
#define PEM_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=- "

enum { AUTHORITY, CERTIFICATE, KEY, PART_COUNT };

static const struct {
	const char *file, *begin, *end;
} parts[PART_COUNT] = {
	[AUTHORITY] = {"ca.pem", "-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----"},
	[CERTIFICATE] = {"cert.pem", "-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----"},
	[KEY] = {"key.pem", "-----BEGIN ", "PRIVATE KEY-----"},
};

static const struct format {
	const char *file;
	const char *text;             /* template for a new file, with empty certificates and key */
	const char *brokers_key;      /* the setting for the brokers; NULL: they follow SCRIPT_BROKERS */
	const char *keys[PART_COUNT]; /* the settings that embed each PEM file; NULL for a script */
	bool quoted;                  /* values are quoted; otherwise they run to the end of the line */
} formats[] = {
	{"kcat.sh",
         "#!/bin/sh\n"
         "# Runs kcat with the certificates in this folder, and with your arguments.\n"
         "folder=$(dirname -- \"$(readlink -f -- \"$0\")\")\n"
         "exec kcat -F -" SCRIPT_BROKERS BROKERS "' -X security.protocol=ssl \\\n"
         "  -X ssl.endpoint.identification.algorithm=https -X \"ssl.ca.location=$folder/ca.pem\" \\\n"
         "  -X \"ssl.certificate.location=$folder/cert.pem\" -X \"ssl.key.location=$folder/key.pem\" \"$@\"\n",
         NULL,
         {NULL},
         false},
	{"librdkafka.json",
         "{\n"
         "  \"bootstrap.servers\": \"" BROKERS "\",\n"
         "  \"security.protocol\": \"ssl\",\n"
         "  \"ssl.endpoint.identification.algorithm\": \"https\",\n"
         "  \"ssl.ca.pem\": \"\",\n"
         "  \"ssl.certificate.pem\": \"\",\n"
         "  \"ssl.key.pem\": \"\"\n"
         "}\n",
         "\"bootstrap.servers\"",
         {"\"ssl.ca.pem\"", "\"ssl.certificate.pem\"", "\"ssl.key.pem\""},
         true},
	{"java.properties",
         "# For Kafka's Java client and tools, 2.7 or later. This file contains a private key.\n"
         "bootstrap.servers=" BROKERS "\n"
         "security.protocol=SSL\n"
         "ssl.truststore.type=PEM\n"
         "ssl.keystore.type=PEM\n"
         "ssl.truststore.certificates=\n"
         "ssl.keystore.certificate.chain=\n"
         "ssl.keystore.key=\n",
         "\nbootstrap.servers",
         {"\nssl.truststore.certificates", "\nssl.keystore.certificate.chain", "\nssl.keystore.key"},
         false},
};
#define FORMAT_COUNT (sizeof formats / sizeof formats[0])

/* ---- Files ---- */

static int fail(int rc, const char *folder, const char *name, struct clog_error *err)
{
	const char *const cause = rc == -EXDEV     ? "refusing to follow a symbolic link to another user's file"
	                          : rc == -EBADMSG ? "not a text file in the expected format"
	                                           : strerror(-rc);
	return rc == 0 ? 0 : clog_error_set(err, rc, "%s/%s: %s", folder, name, cause);
}

/* Opens a file for reading, but refuses (-EXDEV) a user's symbolic link to a file of another user. Root may renew a
 * user's folder, and must not copy somebody else's key into it. */
static int open_file(const char *folder, const char *name, struct stat *found)
{
	const int flags = O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY;
	char path[PATH_MAX];
	struct stat link = {0};
	if (snprintf(path, sizeof path, "%s/%s", folder, name) >= (int)sizeof path)
		return -ENAMETOOLONG;
	int fd = open(path, flags | O_NOFOLLOW);
	if (fd < 0 && errno == ELOOP && lstat(path, &link) == 0)
		fd = open(path, flags);
	if (fd < 0)
		return -errno;
	int rc = fstat(fd, found) == 0 ? 0 : -errno;
	if (rc == 0 && link.st_uid != 0 && link.st_uid != geteuid() && link.st_uid != found->st_uid)
		rc = -EXDEV;
	if (rc != 0)
		close(fd);
	return rc != 0 ? rc : fd;
}

/* Reads a text file into an empty buffer and adds a NUL, which the buffer's size includes. */
static int read_text(const char *folder, const char *name, struct buffer *text)
{
	struct stat found = {0};
	const int fd = open_file(folder, name, &found);
	if (fd < 0)
		return fd;
	int rc = !S_ISREG(found.st_mode)             ? -EBADMSG
	         : found.st_size > TLS_FILE_SIZE_MAX ? -EFBIG
	                                             : buffer_reserve(text, (size_t)found.st_size + 1);
	const ssize_t size = rc == 0 ? read(fd, text->data, (size_t)found.st_size) : 0;
	if (rc == 0 && size != found.st_size)
		rc = size < 0 ? -errno : -EIO;
	close(fd);
	if (rc != 0)
		return rc;
	text->size = (size_t)size;
	return memchr(text->data, '\0', text->size) != NULL ? -EBADMSG : buffer_add(text, "", 1);
}

static int make_executable(const char *folder, const char *name)
{
	char path[PATH_MAX];
	snprintf(path, sizeof path, "%s/%s", folder, name);
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW);
	if (fd < 0)
		return -errno;
	const int rc = fchmod(fd, 0755) == 0 ? 0 : -errno;
	close(fd);
	return rc;
}

/* ---- Texts ---- */

/* Replaces the bytes from begin to end of a text. */
static int splice_text(struct buffer *text, const char *begin, const char *end, const char *with)
{
	const size_t before = (size_t)(begin - (char *)text->data), size = strlen(with), after = strlen(end) + 1;
	const size_t removed = (size_t)(end - begin);
	if (buffer_reserve(text, size) != 0)
		return -ENOMEM;
	char *const at = (char *)text->data + before;
	memmove(at + size, at + removed, after);
	memcpy(at, with, size);
	text->size = before + size + after;
	return 0;
}

/* Joins the lines of the part's PEM blocks with a literal \n, which JSON and Java's properties both read. */
static int flatten(size_t part, const char *pem, struct buffer *line)
{
	int rc = 0;
	for (const char *at = pem; rc == 0 && (at = strstr(at, parts[part].begin)) != NULL;) {
		const char *end = strstr(at, "-----END ");
		if (end == NULL || (end = strstr(end, parts[part].end)) == NULL)
			return -EBADMSG;
		for (end += strlen(parts[part].end); rc == 0 && at < end; at++)
			rc = *at == '\n' ? buffer_add(line, "\\n", 2)
			                 : buffer_add(line, at, strchr(PEM_LETTERS, *at) != NULL);
		if (rc == 0)
			rc = buffer_add(line, "\\n", 2);
	}
	return rc != 0 ? rc : line->size == 0 ? -EBADMSG : buffer_add(line, "", 1);
}

/* Finds where a setting's value begins and ends. Returns false if the setting is absent: the user may remove it. */
static bool find_value(const struct format *format, const char *text, const char *key, const char **begin,
                       const char **end)
{
	for (const char *at = text; (at = strstr(at, key)) != NULL;) {
		at += strlen(key);
		at += strspn(at, " \t");
		if (*at != ':' && *at != '=')
			continue;
		at += 1 + strspn(at + 1, format->quoted ? BLANKS : " \t");
		if (format->quoted && *at++ != '"')
			return false;
		/* A backslash escapes a quote, or continues a line. */
		for (*begin = at; *at != '\0' && strchr(format->quoted ? "\"" : "\r\n", *at) == NULL; at++)
			if (at[0] == '\\' && at[1] != '\0')
				at += at[1] == '\r' && at[2] == '\n' ? 2 : 1;
		*end = at;
		return true;
	}
	return false;
}

static int insert_part(const struct format *format, size_t part, const char *folder, struct buffer *text,
                       struct clog_error *err)
{
	struct buffer pem = {0}, line = {0};
	const char *begin, *end;
	if (format->keys[part] == NULL || !find_value(format, text->data, format->keys[part], &begin, &end))
		return 0;
	int rc = read_text(folder, parts[part].file, &pem);
	if (rc == -ENOENT && part == KEY && begin != end) /* a renewal does not need the key */
		return 0;
	if (rc == 0)
		rc = flatten(part, pem.data, &line);
	if (rc == 0)
		rc = splice_text(text, begin, end, line.data);
	buffer_finish(&pem);
	buffer_finish(&line);
	return fail(rc, folder, parts[part].file, err);
}

static int new_text(const struct format *format, const char *brokers, struct buffer *text)
{
	if (buffer_add(text, format->text, strlen(format->text) + 1) != 0)
		return -ENOMEM;
	const char *const place = strstr(text->data, BROKERS);
	return splice_text(text, place, place + strlen(BROKERS), brokers);
}

static int save(const struct format *format, const char *folder, const struct buffer *text, struct clog_error *err)
{
	const int rc = tls_file_replace(folder, format->file, text->data, text->size - 1, err);
	if (rc != 0 || format->keys[KEY] != NULL)
		return rc;
	return fail(make_executable(folder, format->file), folder, format->file, err);
}

/* Embeds the current certificates and key in one settings file. Creates a missing file only if `brokers` is given. */
static int update(const struct format *format, const char *folder, const char *brokers, struct clog_error *err)
{
	struct buffer text = {0};
	int rc = read_text(folder, format->file, &text);
	if (rc == -ENOENT ? brokers == NULL : format->keys[KEY] == NULL) {
		buffer_finish(&text);
		return 0;
	}
	rc = fail(rc == -ENOENT ? new_text(format, brokers, &text) : rc, folder, format->file, err);
	for (size_t part = 0; part < PART_COUNT && rc == 0; part++)
		rc = insert_part(format, part, folder, &text, err);
	if (rc == 0)
		rc = save(format, folder, &text, err);
	buffer_finish(&text);
	return rc;
}

static int update_all(const char *folder, const char *brokers, struct clog_error *err)
{
	int rc = 0;
	for (size_t i = 0; i < FORMAT_COUNT && rc == 0; i++)
		rc = update(&formats[i], folder, brokers, err);
	return rc;
}

static bool find_brokers(const struct format *format, const char *text, const char **begin, const char **end)
{
	if (format->brokers_key != NULL)
		return find_value(format, text, format->brokers_key, begin, end);
	const char *const option = strstr(text, SCRIPT_BROKERS);
	if (option == NULL)
		return false;
	*begin = option + strlen(SCRIPT_BROKERS);
	*end = strchr(*begin, '\'');
	return *end != NULL;
}

/* Rewrites the brokers in one settings file, unless the file is missing or the user has removed that setting. */
static int replace_brokers(const struct format *format, const char *folder, const char *brokers, struct clog_error *err)
{
	struct buffer text = {0};
	const char *begin, *end;
	int rc = read_text(folder, format->file, &text);
	if (rc != 0 || !find_brokers(format, text.data, &begin, &end)) {
		buffer_finish(&text);
		return rc == -ENOENT ? 0 : fail(rc, folder, format->file, err);
	}
	rc = fail(splice_text(&text, begin, end, brokers), folder, format->file, err);
	if (rc == 0)
		rc = save(format, folder, &text, err);
	buffer_finish(&text);
	return rc;
}

/* ---- The calls ---- */

static int check_brokers(const char *brokers, struct clog_error *err)
{
	char address[CLIENT_FILES_BROKERS_SIZE], host[CHANNEL_HOST_SIZE], port[CHANNEL_PORT_SIZE];
	if (strlen(brokers) >= sizeof address)
		return clog_error_set(err, -EINVAL, "the list of broker addresses is too long (at most %zu bytes)",
		                      sizeof address - 1);
	for (const char *at = brokers;; at++) {
		const size_t size = strcspn(at, ",");
		snprintf(address, sizeof address, "%.*s", (int)size, at);
		if (channel_split(address, host, port, err) != 0)
			return -EINVAL;
		/* The addresses are written into a shell script without escaping. */
		if (host[0] == '\0' || strpbrk(host, "'\"\\\n") != NULL)
			return clog_error_set(err, -EINVAL, "%s: invalid broker address: expected HOST:PORT", address);
		at += size;
		if (*at == '\0')
			return 0;
	}
}

int client_files_remember(const char *authority, const char *name, const char *addresses, struct clog_error *err)
{
	char line[CLIENT_FILES_BROKERS_SIZE + 1];
	snprintf(line, sizeof line, "%s\n", addresses);
	return tls_file_replace(authority, name, line, strlen(line), err);
}

/* Reads a list of addresses from the CA's folder. The file may have several lines or a byte order mark. */
static int recall(const char *authority, const char *name, struct buffer *text, struct clog_error *err)
{
	struct buffer file = {0};
	struct clog_error fault;
	char *rest = NULL;
	int rc = read_text(authority, name, &file);
	char *at = rc == 0 ? (char *)file.data + (strncmp(file.data, "\xef\xbb\xbf", 3) == 0 ? 3 : 0) : NULL;
	for (const char *word; rc == 0 && (word = strtok_r(at, "," BLANKS, &rest)) != NULL; at = NULL)
		rc = buffer_add(text, ",", text->size > 0) != 0 ? -ENOMEM : buffer_add(text, word, strlen(word));
	buffer_finish(&file);
	if (rc == -ENOENT || (rc == 0 && text->size == 0))
		return 0;
	if (rc == 0)
		rc = buffer_add(text, "", 1);
	if (rc == 0 && check_brokers(text->data, &fault) != 0)
		return clog_error_set(err, -EBADMSG, "%s/%s: %s", authority, name, fault.text);
	return fail(rc, authority, name, err);
}

static int create_configuration(const char *folder, const char *servers)
{
	char path[PATH_MAX];
	if (snprintf(path, sizeof path, "%s/" CONFIGURATION, folder) >= (int)sizeof path)
		return -ENAMETOOLONG;
	FILE *const file = fopen(path, "wxe");
	if (file == NULL)
		return errno == EEXIST ? 0 : -errno;
	fprintf(file, "# Settings for clog(1). Copy this folder to ~/.config/clog.\ntls: .\nserver: \"%s\"\n", servers);
	const int rc = fflush(file) != 0 || fsync(fileno(file)) != 0 ? -errno : 0;
	fclose(file);
	return rc;
}

int client_files_configure(const char *folder, const char *authority, struct clog_error *err)
{
	struct buffer noted = {0};
	int rc = recall(authority, CLIENT_FILES_SERVERS, &noted, err);
	if (rc == 0 && noted.size > 0)
		rc = fail(create_configuration(folder, noted.data), folder, CONFIGURATION, err);
	buffer_finish(&noted);
	return rc;
}

int client_files_write(const char *folder, const char *authority, struct clog_error *err)
{
	struct buffer noted = {0};
	int rc = client_files_refresh(folder, err);
	if (rc == 0)
		rc = recall(authority, CLIENT_FILES_BROKERS, &noted, err);
	if (rc == 0 && noted.size > 0)
		rc = update_all(folder, noted.data, err);
	buffer_finish(&noted);
	return rc;
}

int client_files_refresh(const char *folder, struct clog_error *err)
{
	return update_all(folder, NULL, err);
}

int client_files_set_brokers(const char *folder, const char *authority, struct clog_error *err)
{
	struct buffer noted = {0};
	int rc = recall(authority, CLIENT_FILES_BROKERS, &noted, err);
	if (rc == 0 && noted.size == 0)
		rc = clog_error_set(err, -ENOENT,
		                    "%s/" CLIENT_FILES_BROKERS
		                    ": missing or empty; list the brokers there as HOST:PORT",
		                    authority);
	for (size_t i = 0; i < FORMAT_COUNT && rc == 0; i++)
		rc = replace_brokers(&formats[i], folder, noted.data, err);
	buffer_finish(&noted);
	return rc;
}
