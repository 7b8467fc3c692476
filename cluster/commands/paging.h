/* The pages of marks in which SERVICE_FIND_READERS answers a backup. */
#ifndef CLOG_CLUSTER_COMMANDS_PAGING_H
#define CLOG_CLUSTER_COMMANDS_PAGING_H

struct catalog;
struct service_command;

/* Fills in the marks that the command asks for, with mark_count, more_marks and many_marks. */
void paging_answer(const struct catalog *table, struct service_command *command);

#endif
