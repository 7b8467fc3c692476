/* What makes a mutant of a member that was built with CLOG_MUTANTS. */
#include "cluster/mutant.h"
#include "cluster/raft/shim.h"

enum mutation cluster_mutant;
unsigned shims_off;
