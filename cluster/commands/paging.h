/* Splits readers' marks (acknowledged ranges and failure counts) into pages, when a backup asks for them. */
#ifndef CLOG_CLUSTER_COMMANDS_PAGING_H
#define CLOG_CLUSTER_COMMANDS_PAGING_H

struct catalog;
struct service_command;

/* Fills in the page of marks that a SERVICE_FIND_READERS asks for, with mark_count, more_marks and many_marks. */
void paging_answer(const struct catalog *table, struct service_command *command);

#endif
