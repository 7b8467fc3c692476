/* A group's id as the name of its readers (group.h). */
#include "net/kafka/groups/group.h"

#include "base/parse/parse.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool group_name_encode(const char *id, char name[SERVICE_LOG_NAME_SIZE])
{
	size_t size = 0;
	for (const char *at = id; *at != '\0'; at++) {
		const bool plain = strchr(PARSE_NAME_BYTES, *at) != NULL && (at != id || *at != '.');
		if (size + (plain ? 1 : 3) >= SERVICE_LOG_NAME_SIZE)
			return false;
		if (plain)
			name[size++] = *at;
		else
			size += (size_t)snprintf(name + size, 4, "%%%02X", (unsigned char)*at);
	}
	name[size] = '\0';
	return size > 0;
}

void group_name_decode(const char *name, char id[SERVICE_LOG_NAME_SIZE])
{
	for (; *name != '\0'; name++, id++) {
		*id = *name;
		if (name[0] == '%' && name[1] != '\0' && name[2] != '\0') {
			*id = (char)strtol((char[]){name[1], name[2], '\0'}, NULL, 16);
			name += 2;
		}
	}
	*id = '\0';
}
