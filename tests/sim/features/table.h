/* The features that a life can have (features.h). */
#ifndef CLOG_TESTS_SIM_FEATURES_TABLE_H
#define CLOG_TESTS_SIM_FEATURES_TABLE_H

#include <stdint.h>

/* FEATURE(NAME, name, chance of 1000, the feature that it needs or itself, the level that its use may raise to) */
#define FEATURES(FEATURE)                                                                                              \
	FEATURE(COMPACT, "compact", 400, COMPACT, 4)                                                                   \
	FEATURE(EXPIRE_KEYS, "expire_keys", 500, COMPACT, 4)                                                           \
	FEATURE(BYTES, "bytes", 500, BYTES, 1)                                                                         \
	FEATURE(AGE, "age", 400, AGE, 1)                                                                               \
	FEATURE(CAP, "cap", 300, CAP, 4)                                                                               \
	FEATURE(WHOLE_PARTS, "whole_parts", 300, WHOLE_PARTS, 2)                                                       \
	FEATURE(APPEND_TIME, "append_time", 250, APPEND_TIME, 4)                                                       \
	FEATURE(COMPRESSION, "compression", 300, COMPRESSION, 4)                                                       \
	FEATURE(ATTRIBUTES, "attributes", 500, ATTRIBUTES, 3)                                                          \
	FEATURE(PRODUCERS, "producers", 500, PRODUCERS, 3)                                                             \
	FEATURE(GROUPS, "groups", 500, GROUPS, 4)                                                                      \
	FEATURE(READERS, "readers", 800, READERS, 2)                                                                   \
	FEATURE(KEEP, "keep", 700, READERS, 2)                                                                         \
	FEATURE(PAUSED, "paused", 500, READERS, 4)                                                                     \
	FEATURE(WORKERS, "workers", 600, READERS, 3)                                                                   \
	FEATURE(WORDS, "words", 700, WORKERS, 4) /* release, retry, fail, a late ok, and skips */                      \
	FEATURE(IN_FLIGHT, "in_flight", 800, WORKERS, 3)                                                               \
	FEATURE(TIMEOUT, "timeout", 700, WORKERS, 3)                                                                   \
	FEATURE(RETRY, "retry", 500, WORKERS, 4)                                                                       \
	FEATURE(DELAY, "delay", 500, WORKERS, 4)                                                                       \
	FEATURE(DEAD_LETTERS, "dead_letters", 800, WORKERS, 3)                                                         \
	FEATURE(REDRIVE, "redrive", 800, DEAD_LETTERS, 4)                                                              \
	FEATURE(CONFIGS, "configs", 250, CONFIGS, 5) /* of topics */                                                   \
	FEATURE(BACKUPS, "backups", 500, BACKUPS, 1)                                                                   \
	FEATURE(LEVELS, "levels", 250, LEVELS, SERVICE_LEVEL_MAX) /* they are also raised by command */                \
	FEATURE(MISTAKES, "mistakes", 400, MISTAKES, 1)           /* commands that must be refused */                  \
	FEATURE(LOCKS, "locks", 600, COMPACT, 5)                                                                       \
	FEATURE(LISTINGS, "listings", 600, WORKERS, 1) /* of failing and waiting jobs */                               \
	FEATURE(AGENDA, "agenda", 600, WORKERS, 5)     /* the level is raised for it at some moment */                 \
	FEATURE(RELEASE, "release", 600, AGENDA, 5)    /* with a time */                                               \
	FEATURE(DUE, "due", 600, AGENDA, 5)                                                                            \
	FEATURE(WAKE, "wake", 600, AGENDA, 5)                                                                          \
	FEATURE(IDS, "ids", 500, IDS, 3)

#define FEATURE_KIND(kind, ...) FEATURE_##kind,
enum feature { FEATURES(FEATURE_KIND) FEATURE_COUNT };
#define FEATURE_BIT(feature) (UINT64_C(1) << (feature))
#define FEATURES_ALL (FEATURE_BIT(FEATURE_COUNT) - 1)

#endif
