/* Renders the options as the text of a configuration file. */
#include "cmd/options/options.h"

#include "service/text/retention.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Writes a string as a YAML value: unquoted if it is a simple absolute path, otherwise in double quotes. */
static void write_value(FILE *stream, const char *before, const char *text)
{
	static const char plain[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/._-";
	if (text[0] == '/' && strspn(text, plain) == strlen(text)) {
		fprintf(stream, "%s%s\n", before, text);
		return;
	}
	fprintf(stream, "%s\"", before);
	for (const unsigned char *byte = (const unsigned char *)text; *byte != '\0'; byte++) {
		if (*byte == '"' || *byte == '\\')
			fprintf(stream, "\\%c", *byte);
		else if (*byte < ' ' || *byte == 0x7f)
			fprintf(stream, "\\x%02x", *byte);
		else if (*byte == 0xc2 && byte[1] >= 0x80 && byte[1] <= 0x9f) /* C1 controls, U+0080 to U+009F */
			fprintf(stream, "\\x%02x", *++byte);
		else
			fputc(*byte, stream);
	}
	fputs("\"\n", stream);
}

static void write_text(FILE *stream, const char *key, const char *text)
{
	if (text == NULL)
		return;
	fprintf(stream, "%s:", key);
	write_value(stream, " ", text);
}

/* The options of the mounts, and the memory. */
static void write_local(FILE *stream, const struct options *options)
{
	fprintf(stream, "guard: %s\n", options->guard ? "yes" : "no");
	fprintf(stream, "allow-other: %s\n", options->allow_other ? "yes" : "no");
	write_text(stream, "owner", options->owner);
	/* Write 0420 with four digits, because 420 in a file would be taken for the decimal form of 0644. */
	fprintf(stream, options->mode == 0420 ? "mode: %04o\n" : "mode: %03o\n", (unsigned)options->mode);
	write_text(stream, "memory", options->memory);
	write_text(stream, "spool", options->spool);
	write_text(stream, "spool-size", options->spool_size_text);
	write_text(stream, "append-timeout", options->append_timeout);
	write_text(stream, "long-lines", options->split_long_lines ? "split" : NULL);
	fputs(options->without_inotify ? "inotify: no\n" : "", stream);
	fputs(options->stale_keys ? "stale-keys: yes\n" : "", stream);
}

char *options_render(const struct options *options)
{
	char *text = NULL;
	size_t size = 0;
	FILE *const stream = open_memstream(&text, &size);
	if (stream == NULL)
		return NULL;
	write_text(stream, "data", options->data);
	if (options->mount_count == 1)
		write_text(stream, "mount", options->mounts[0]);
	else if (options->mount_count > 1)
		fputs("mount:\n", stream);
	for (size_t i = 0; options->mount_count > 1 && i < options->mount_count; i++)
		write_value(stream, "  - ", options->mounts[i]);
	write_text(stream, "name", options->name);
	write_text(stream, "peer", options->peer);
	write_text(stream, "advertise", options->advertise);
	write_text(stream, "join", options->join);
	write_text(stream, "tls", options->tls);
	write_text(stream, "tls-min", options->tls_1_2 ? "1.2" : NULL);
	write_text(stream, "plaintext-from", options->plaintext_from);
	write_text(stream, "grpc", options->grpc);
	write_text(stream, "kafka", options->kafka);
	write_text(stream, "kafka-advertise", options->kafka_advertise);
	if (options->kafka_partitions > 1)
		fprintf(stream, "kafka-partitions: %u\n", options->kafka_partitions);
	char retention[RETENTION_TEXT_SIZE];
	const struct service_retention *const limits = &options->kafka_retention;
	retention_print(&(struct retention){limits->bytes, limits->time_ns, limits->cap}, retention);
	retention[strcspn(retention, "\n")] = '\0';
	write_text(stream, "kafka-retention", strcmp(retention, "all") != 0 ? retention : NULL);
	fputs(options->without_auto_create ? "kafka-auto-create: no\n" : "", stream);
	write_text(stream, "http", options->http);
	write_text(stream, "http-name", options->http_name);
	write_text(stream, "jwt-keys", options->jwt_keys);
	write_text(stream, "jwt-issuer", options->jwt_issuer);
	write_text(stream, "jwt-audience", options->jwt_audience);
	fputs(options->jwt_any_audience ? "jwt-any-audience: yes\n" : "", stream);
	write_text(stream, "trace", options->trace);
	write_text(stream, "trace-sample", options->trace_sample);
	fputs(options->bootstrap ? "bootstrap: yes\n" : "", stream);
	if (options->level > 0 && options->level < SERVICE_LEVEL_MAX)
		fprintf(stream, "level: %u\n", options->level);
	write_local(stream, options);
	const bool failed = ferror(stream);
	if (fclose(stream) != 0 || failed) {
		free(text);
		return NULL;
	}
	return text;
}

char *options_render_public(const struct options *options)
{
	struct options *const shown = malloc(sizeof *shown);
	if (shown == NULL)
		return NULL;
	*shown = *options;
	shown->trace = shown->trace != NULL ? "(not shown)" : NULL;
	char *const text = options_render(shown);
	free(shown);
	return text;
}
