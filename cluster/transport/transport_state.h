/* What the files of the transport share. */
#ifndef CLOG_CLUSTER_TRANSPORT_TRANSPORT_STATE_H
#define CLOG_CLUSTER_TRANSPORT_TRANSPORT_STATE_H

#include "base/channel/channel.h"
#include "base/error/error.h"
#include "base/tls/tls.h"
#include "cluster/transport/transport.h"
#include "service/mounts.h"

#include <uv.h>

#define NOTICES_MAX 64u        /* sentences that are remembered */
#define NOTICE_AGAIN_MS 60000u /* after which one is told again */
#define TICK_MS 50u            /* how often times are looked at */
#define LOOK_MS 500u           /* how often it is looked whom to dial */
#define LISTEN_BACKLOG 128

/* A connection that was dialled, or is to be. */
struct link {
	struct link *next;
	struct transport *transport;
	uint64_t member; /* 0: whoever is at the address */
	char address[SERVICE_ADDRESS_SIZE];
	enum { LINK_WAITING, LINK_RESOLVING, LINK_CONNECTING, LINK_GREETING, LINK_OPEN } state;
	uint64_t at_ms;   /* WAITING: when to dial; CONNECTING, GREETING: when that has taken too long */
	uint64_t used_ms; /* when somebody last wanted it */
	uint32_t backoff_ms;
	struct resolved resolved; /* and the next of these to try */
	size_t turn;
	struct channel *channel;
	struct wire_reader reader; /* of the welcome */
	unsigned char *early;      /* units that wait until it is open */
	size_t early_size;
	bool only_asks;   /* for stray.c: it greets each of its addresses once, reports no failure, and never opens */
	unsigned answers; /* that it has got so */
	bool contested;   /* it was refused for a process that may have ended, and has not opened since */
	bool takes_reports;        /* the other member accepts reports of mounts */
	uint64_t reported_changes; /* service_mounts_changes at the last report */
	uint64_t report_ms;        /* the earliest time for the next report */
};

/* What a guest has shown of its process's life. A moment is a value of `struct runs`' clock. */
struct challenge {
	bool answers;    /* the process answers challenges */
	size_t count;    /* of the challenges that were sent */
	uint64_t asked;  /* the moment of the challenge that is open; 0: none is */
	uint64_t proven; /* the latest moment at which the process is known to have lived */
};

#define RUNS_MAX 64U

/* The processes that have greeted lately. */
struct runs {
	uint64_t clock; /* counts greetings and challenges, which puts them in order */
	size_t count;   /* of all that were ever noted; a new one replaces the oldest */
	struct run {
		uint64_t id;
		uint64_t first; /* the moment of its first greeting */
	} seen[RUNS_MAX];
};

/* A connection that came. But for a rare challenge it only receives, so the kernel acknowledges each segment at once.
 * That must stay so: a forwarder with Nagle's algorithm holds the next message back until then. */
struct guest {
	struct guest *next; /* older */
	struct transport *transport;
	struct channel *channel;
	struct wire_reader reader;
	uint64_t since_ms, heard_ms;
	uint64_t member; /* 0: it has not said who it is */
	uint64_t run;    /* of its process; 0: it does not say */
	bool copy;       /* it runs on a copy of its data folder */
	bool seeking;    /* it wanted whoever is here: besides this one there may be one that wanted this member */
	bool leaving;    /* it is told why not, and goes */
	char name[SERVICE_NAME_SIZE];
	char address[SERVICE_ADDRESS_SIZE];     /* where it listens */
	char rpc_address[SERVICE_ADDRESS_SIZE]; /* where it serves gRPC */
	char kafka_address[SERVICE_ADDRESS_SIZE]; /* where it serves Kafka */
	char release[SERVICE_VERSION_SIZE];
	char from[CHANNEL_ADDRESS_SIZE];
	struct service_mount report; /* its latest report of mounts */
	struct challenge challenge;
};

/* A process that was kept out. */
struct twin {
	uint64_t member, at_ms;
	char address[SERVICE_ADDRESS_SIZE];
};

#define STRAY_ROUND_MS 2000U
#define STRAY_PATIENCE_MS 1000U /* after which a round is judged without the answers that are missing */
#define STRAY_NAMELESS_MS 5000U /* for which a listener whose name does not resolve prolongs the listening */
#define STRAY_ANSWERS_MAX 64U

/* A round of questions to the join list. */
struct stray_round {
	uint64_t begun_ms; /* 0: none has begun */
	size_t places;     /* how many members the list stands for */
	struct stray_answer {
		uint64_t member, cluster;
		enum cluster_standing standing;
	} answers[STRAY_ANSWERS_MAX];
	size_t answer_count;
};

struct notice {
	uint64_t hash, at_ms, count;
};

struct transport {
	const struct transport_ops *ops;
	void *arg;
	struct channels *channels;
	struct resolver *resolver;
	struct tls_context *tls; /* NULL: none */
	uint64_t look_ms;        /* when to look for members again */
	char address[SERVICE_ADDRESS_SIZE];
	char rpc_address[SERVICE_ADDRESS_SIZE]; /* that others are told */
	char kafka_address[SERVICE_ADDRESS_SIZE];
	uv_tcp_t listener;
	char listen[SERVICE_ADDRESS_SIZE]; /* as it was given */
	bool advertised;                   /* the address was given apart */
	bool nameless;                     /* nobody knows the name to listen at yet; */
	uint64_t listen_ms;                /* when to ask for it again */
	bool withdrawn;
	bool accept_again; /* there was no memory for one that came */
	uv_timer_t timer;
	struct link *links;
	size_t link_count;
	struct guest *guests;
	size_t guest_count;
	uint64_t run; /* of this process */
	struct twin twins[SERVICE_MEMBERS_MAX];
	struct runs runs;
	struct stray_round round;
	uint32_t listen_for_ms; /* how long it listens for calls */
	uint64_t first_tick_ms; /* 0: there was none yet */
	uint64_t deaf_ms;       /* the last tick before which no call could be heard */
	bool has_listened;
	struct notice notices[NOTICES_MAX];
	unsigned open_handles; /* whose close callback has not run */
};

uint64_t transport_now(const struct transport *transport);
void transport_self(struct transport *transport, struct wire_hello *hello);
/* Whether who is on the other side is a member of this cluster by its certificate, under this name; the sentence says why
 * not. Where there is no TLS, the other side is on this machine, and what it says is believed. */
bool transport_trusts(const struct transport *transport, const struct channel *channel, const char *name,
                      char sentence[WIRE_REFUSAL_SIZE]);
/* Whether the configuration has the id under another name, which the sentence says. */
bool transport_knows_other(const struct transport *transport, uint64_t member, const char *name,
                           char sentence[WIRE_REFUSAL_SIZE]);

/* ---- notice.c ---- */

/* Whether to tell of it now: the same from the same place is told once a minute. *count gets how often it happened since
 * it was last told, this time included. */
bool notice_due(struct transport *transport, const char *place, const char *what, uint64_t *count);

/* ---- listen.c ---- */

/* Binds the listener, and fills in the address that others are told. Of a name that is not known yet it is said by an event,
 * and asked again and again. */
int listen_bind(struct transport *transport, const struct transport_options *options, struct clog_error *err);
int listen_start(struct transport *transport, struct clog_error *err);
void listen_tick(struct transport *transport, uint64_t now_ms);

/* ---- link.c ---- */

struct link *link_find(struct transport *transport, uint64_t member, const char *address);
void link_send(struct link *link, const struct message *message);
/* The member has connected to this one, so it is up: a link that waits to dial it again does so at the next tick. */
void link_hurry(struct transport *transport, uint64_t member);
/* Greets whoever is at the address, and gives the answers to stray_answer. The link is LINK_WAITING when it is done. */
void link_ask(struct transport *transport, const char *address);
void links_stop_asking(struct transport *transport);
/* Looks at the times of all. */
void links_tick(struct transport *transport, uint64_t now_ms);
void links_close(struct transport *transport);

/* ---- report.c ---- */

/* Sends the report on an open link, if one is due. */
void report_send(struct link *link);

/* ---- challenge.c ---- */

/* Notes a guest's greeting. Returns the moment at which its process first greeted. */
uint64_t challenge_greeted(struct guest *guest, const struct wire_hello *hello);
/* Whether the guest's process is known to have lived after that moment. Challenges it unless a challenge is open. */
bool challenge_outlived(struct guest *guest, uint64_t moment);
/* Handles a guest's answer. */
void challenge_answered(struct guest *guest);
/* Answers the challenge that has come on a link, if one has. */
void challenge_answer(struct link *link);

/* ---- stray.c ---- */

void stray_answer(struct link *link, const struct wire_hello *welcome);
void stray_tick(struct transport *transport, uint64_t now_ms);

/* ---- greet.c ---- */

void guests_accept(uv_stream_t *listener, int status);
/* Where a member that is here now says that it listens; NULL if there is none. */
const char *guest_address(const struct transport *transport, uint64_t member);
void guests_tick(struct transport *transport, uint64_t now_ms);
void guests_close(struct transport *transport);

#endif
