#include "cmd/history/rclone_settings.h"

#include <ctype.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* The flags that say how to reach a store, or what to send with a file. */
static constexpr char CONNECTION_FLAGS[] =
	"allow_https_downgrade bind bwlimit bwlimit_file ca_cert cache_dir client_cert client_key client_pass config "
	"contimeout disable_http2 disable_http_keep_alives dscp expect_continue_timeout header header_download "
	"header_upload http_proxy max_connections metadata metadata_set no_check_certificate no_gzip_encoding "
	"password_command plugin_path temp_dir timeout tpslimit tpslimit_burst use_cookies user_agent ";

/* The prefixes of the backends' own options, up to version 1.77. Those of any later backend work in the configuration
 * file, and as RCLONE_CONFIG_REMOTE_OPTION. */
static constexpr char BACKENDS[] =
	"acd alias archive azureblob azurefiles b2 box cache chunker cloudinary combine compress crypt doi dosya drime "
	"drive dropbox fichier filefabric filelu filen filescom ftp gcs gofile gphotos hasher hdfs hidrive http "
	"huaweidrive iclouddrive imagekit internetarchive internxt jottacloud kdrive koofr linkbox local mailru mega "
	"memory netstorage onedrive oos opendrive pcloud pikpak pixeldrain premiumizeme protondrive putio qingstor "
	"quatrix s3 seafile sftp shade sharefile sia smb storj sugarsync swift tardigrade ulozto union uptobox webdav "
	"yandex zoho ";

/* Whether the list has the name, which ends at any of the bytes in `ends`. */
static bool has(const char *list, const char *name, const char *ends)
{
	const size_t size = strcspn(name, ends);
	for (const char *word = list; *word != '\0'; word = strchr(word, ' ') + 1)
		if (strcspn(word, " ") == size && strncasecmp(word, name, size) == 0)
			return true;
	return false;
}

/* Gives the rest of a text that begins with the prefix, or nullptr. */
static const char *after(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : nullptr;
}

/* `variable` is NAME=VALUE. */
static bool passes(const char *variable)
{
	static constexpr char global[] = "_GLOBAL.";
	const char *const name = after(variable, "RCLONE_");
	if (name == nullptr) /* under systemd, rclone would write its errors in another form */
		return !has("invocation_id journal_stream ", variable, "=");
	if (after(name, "CONFIG_") == nullptr)
		return has(CONNECTION_FLAGS, name, "=") || has(BACKENDS, name, "_");
	const char *const key = memmem(name, strcspn(name, "="), global, strlen(global));
	return key == nullptr || has(CONNECTION_FLAGS, key + strlen(global), "=");
}

/* Adds the variable that cancels a key of a remote. */
static bool cancel(struct buffer *variables, const char *remote, const char *key)
{
	const size_t begin = variables->size;
	const char *const parts[] = {"RCLONE_CONFIG_", remote, "_", key, "="};
	for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
		if (buffer_add(variables, parts[i], strlen(parts[i])) != 0)
			return false;
	for (char *at = (char *)variables->data + begin; at < (char *)buffer_end(variables); at++)
		*at = (char)toupper((unsigned char)*at);
	return buffer_add(variables, "", 1) == 0;
}

static bool cancel_flags(struct buffer *variables, const struct buffer *dump)
{
	json_error_t error;
	json_t *const remotes = dump->size > 0 ? json_loadb(dump->data, dump->size, 0, &error) : json_object();
	bool has_memory = remotes != nullptr || (dump->size > 0 && json_error_code(&error) != json_error_out_of_memory);
	const char *remote, *key;
	json_t *keys, *value;
	json_object_foreach(remotes, remote, keys) {
		json_object_foreach(keys, key, value) {
			const char *const flag = after(key, "global.");
			if (flag != nullptr && !has(CONNECTION_FLAGS, flag, ""))
				has_memory = has_memory && cancel(variables, remote, key);
		}
	}
	json_decref(remotes);
	return has_memory;
}

/* Copies strings that follow each other into one block of memory, after a list of pointers to them. */
static char **list_of(const struct buffer *variables)
{
	const char *const text = variables->data;
	size_t count = 0;
	for (size_t at = 0; at < variables->size; at++)
		count += text[at] == '\0';
	char **const list = calloc(1, (count + 1) * sizeof *list + variables->size);
	if (list == nullptr || count == 0)
		return list;
	char *variable = memcpy(list + count + 1, text, variables->size);
	for (size_t i = 0; i < count; i++, variable += strlen(variable) + 1)
		list[i] = variable;
	return list;
}

char **rclone_settings_environment(char *const user[], const struct buffer *dump)
{
	struct buffer variables = {};
	bool has_memory = cancel_flags(&variables, dump);
	for (; has_memory && *user != nullptr; user++)
		has_memory = !passes(*user) || buffer_add(&variables, *user, strlen(*user) + 1) == 0;
	char **const list = has_memory ? list_of(&variables) : nullptr;
	buffer_finish(&variables);
	return list;
}
