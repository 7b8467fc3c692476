/* questions: answers questions about a caller from the cached results of probes, and gathers the facts for guess.c. */
#include "fs/caller/process.h"

bool caller_lacks_program(pid_t caller)
{
	return !process_is_known(caller);
}

bool caller_lacks_name(pid_t caller)
{
	return !process_is_known(caller) && !process_learn_name(caller);
}

bool caller_lacks_start(pid_t caller)
{
	return !process_is_known(caller) || !process_facts(caller)->has_start;
}

uint64_t caller_start_ticks(pid_t caller)
{
	return process_facts(caller)->start_ticks;
}

bool caller_only_looks(pid_t caller)
{
	return process_facts(caller)->only_looks;
}

/* An exiting process has no command line, so cached facts that have one date from before the exit. */
enum guess_answer caller_was_killed_since(pid_t caller, uint64_t since_ms)
{
	const struct process_facts *const facts = process_facts(caller);
	if (facts->learnt_ms <= since_ms || facts->command != 0)
		return GUESS_UNKNOWN;
	return facts->killed ? GUESS_YES : GUESS_NO;
}

bool caller_has_habit(pid_t caller, enum program_habit habit)
{
	return programs_have(process_facts(caller)->program, habit);
}

bool caller_is_shell(pid_t caller)
{
	struct process_status status;
	return process_status(caller, &status) && guess_is_shell(status.threads, status.caught);
}

bool caller_acts_as_shell(pid_t caller)
{
	struct process_status status;
	return caller_is_shell(caller) ||
	       (process_facts(caller)->is_fork && process_status(caller, &status) && caller_is_shell(status.parent));
}

bool caller_relays(pid_t caller)
{
	char name[CALLER_NAME_SIZE];
	process_name(caller, name);
	return caller_is_shell(caller) || programs_have(name, PROGRAM_RELAYS);
}

bool caller_is_onlooker(pid_t caller, bool supervises, pid_t opener, bool may_echo)
{
	struct guess_look look = {.is_foreign = caller == 0,
	                          .opener_is_foreign = opener == 0,
	                          .echoes = may_echo && process_facts(caller)->has_file_as_output,
	                          .is_opener = caller_process(caller) == opener,
	                          .supervises = supervises};
	if (!look.is_foreign && !look.is_opener) {
		look.surveys = caller_has_habit(caller, PROGRAM_SURVEYS);
		look.lists = caller_has_habit(caller, PROGRAM_LISTS);
		look.has_file = process_facts(caller)->has_file;
		look.is_stranger = (supervises || look.lists) && !caller_is_hidden(caller) &&
		                   caller_child_towards(opener, caller) == 0;
	}
	return guess_only_looks(&look);
}

struct guess_exit caller_exit(pid_t caller, pid_t opener)
{
	const struct process_facts facts = *process_facts(caller);
	return (struct guess_exit){.is_opener = caller_process(caller) == opener,
	                           .descends = caller_child_towards(opener, caller) != 0,
	                           .has_executed = facts.has_executed,
	                           .may_have_exited = process_may_have_exited(caller),
	                           .status = facts.exit_status};
}
