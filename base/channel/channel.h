/* channel: TCP connections on a libuv loop, under TLS or plain. They carry bytes; what these mean is
 * the owner's. What is written is gathered until the loop waits for input again, and goes out then.
 *
 * Everything happens on the loop's thread. */
#ifndef CLOG_BASE_CHANNEL_CHANNEL_H
#define CLOG_BASE_CHANNEL_CHANNEL_H

#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "base/error/refusal.h"
#include "base/tls/tls.h"

struct clog_error;
struct uv_loop_s;
struct uv_stream_s;
struct uv_tcp_s;
struct channel;
struct channels;

#define CHANNEL_INPUT_SIZE (256u << 10)  /* bytes that are read at once */
#define CHANNEL_CHUNK_SIZE (64u << 10)   /* bytes that wait in the kernel's way at once */
#define CHANNEL_BUSY_SIZE (256u << 10)   /* with that many bytes waiting it is busy */
#define CHANNEL_THROTTLED_SIZE (4u << 10) /* the same after channel_throttle */
#define CHANNEL_UNSENT_SIZE (128u << 10) /* unsent bytes in the kernel, so that heartbeats do not wait behind more */
#define CHANNEL_BULK_SIZE (64U << 10)    /* a paced channel that has lately written so much is in the background */
#define CHANNEL_FIT_MS 10u               /* after channel_fit: as many as it sends in this time, if those are more */
#define CHANNEL_FIT_SIZE_MAX (4u << 20) /* but at most these */

/* What channels of a loop share. Without an acknowledgement of sent bytes for silence_ms, or room for more on the other
 * side, that side is gone. */
int channels_create(struct channels **channels, struct uv_loop_s *loop, unsigned silence_ms, struct clog_error *err);
/* When all channels are destroyed; frees it, and calls closed(arg) then. */
void channels_destroy(struct channels *channels, void (*closed)(void *arg), void *arg);

/* Puts these channels, which are those of clients, under the loop's budget (base/turn/turn.h), if that is open. Call it
 * before the first is accepted. Their reading and their callbacks `soon` and `drained` may then wait for later turns.
 * Handshakes of TLS and clients that read much are in the background.
 *
 * shed(arg), if given, is asked before each read. If it returns a sentence, the channel is closed with -ENOMEM. */
void channels_pace(struct channels *channels, const char *(*shed)(void *arg));
/* Whether a paced channel has input that waits for its turn, and for how long its input has waited in all. A timeout
 * must not hold that time against the client. */
bool channel_is_waiting(const struct channel *channel);
uint64_t channel_waited_ms(const struct channel *channel);

/* Keeps the process's last descriptors, that many, free of these channels' sockets, for the log cannot do without them; NULL:
 * of all that are created from now on. A connection past that is refused, -EMFILE. None are kept where the limit on open
 * files leaves less than CHANNELS_DESCRIPTORS besides. */
#define CHANNELS_DESCRIPTORS 64u
void channels_spare(struct channels *channels, unsigned descriptors);
/* Lets these channels use the lowest CHANNELS_LENT_DESCRIPTORS of the descriptors that channels_spare keeps free. Their
 * owner must limit the number of such channels, which channel_is_spare identifies right after channel_accept. If it
 * closes one for that reason, it calls channels_count_refusal. */
#define CHANNELS_LENT_DESCRIPTORS 64u
void channels_lend(struct channels *channels);
bool channel_is_spare(const struct channel *channel);
void channels_count_refusal(struct channels *channels);
/* When connections were refused for that, told(count) is called with how many, at most once a second. */
void channels_tell_refused(void (*told)(uint64_t count));

/* What happens to a channel. Called from the loop, never inside of a call of the channel's owner. */
struct channel_ops {
	/* It carries bytes: it is connected and, under TLS, the other side is let in. */
	void (*opened)(void *arg);
	/* Bytes have come, borrowed for the call. */
	void (*bytes)(void *arg, const void *data, size_t size);
	/* channel_soon was called, and the loop is about to wait: what is written now goes out at once. NULL: it never is. */
	void (*soon)(void *arg);
	/* It was busy and is no more. */
	void (*drained)(void *arg);
	/* The kernel has been given what it takes, so channel_memory and channel_sent may have changed. NULL: it does not matter. */
	void (*flushed)(void *arg);
	/* How many bytes to read from the socket at most, at least 1. NULL: CHANNEL_INPUT_SIZE. */
	size_t (*room)(void *arg);
	/* The other side of a plain one sends no more, and may still listen. NULL: that is the end of it. */
	void (*ended)(void *arg);
	/* It is over, and carries nothing any more; it is still to be destroyed. The sentence says why, and is borrowed; status
	 * is -ECONNRESET or the like where the other side or the way ended it, -EPROTO or -EACCES where its TLS did. */
	void (*closed)(void *arg, int status, const char *sentence);
	/* For a listener of another protocol: CHANNEL_NOT_HTTP. A client that begins with an HTTP/1 request gets this as its
	 * answer, and is closed with -EPROTO. NULL: the owner gets such bytes like any others. */
	const char *not_http;
};
#define CHANNEL_NOT_HTTP(option)                                                                                       \
	"this is clogd's " option " port; send HTTP requests to the address in its --http option"

/* Connects to an address, tls NULL: plain. Takes a reference to the context. -EMFILE: see channels_spare. */
int channel_connect(struct channel **channel, struct channels *channels, const struct sockaddr *address,
                    struct tls_context *tls, const struct channel_ops *ops, void *arg);
/* Accepts a connection from a listener that has one. The same; side, TLS_ACCEPT or another that accepts, is what counts under
 * TLS. */
int channel_accept(struct channel **channel, struct channels *channels, struct uv_stream_s *listener,
                   struct tls_context *tls, enum tls_side side, const struct channel_ops *ops, void *arg);
/* The next two decide about a client that does not speak TLS. Call one of them right after channel_accept, or neither: then
 * a channel under TLS is closed with REFUSAL_PEER_LACKS_TLS, and a plain one serves it.
 *
 * Serves such a client, although the channel has TLS. Its first byte tells which it speaks. */
void channel_allow_plain(struct channel *channel);
/* Refuses it, even if the channel has no TLS: the channel never opens, and is closed with -EACCES and this static sentence. A
 * client of HTTP/1 or HTTP/2 gets CHANNEL_REFUSED, with the sentence as its body. */
void channel_refuse_plain(struct channel *channel, const char *sentence);
#define CHANNEL_REFUSED "HTTP/1.1 403 Forbidden\r\n" /* the first line of that answer */
/* Right after channel_accept: keeps a plain one from opening and from reading. Later: lets it. */
void channel_hold(struct channel *channel, bool held);
/* During `closed`: the name of the cause, if it has one. */
enum refusal channel_failure(const struct channel *channel);
/* Whether its bytes travel without TLS. Only when opened. */
bool channel_is_plain(const struct channel *channel);
/* Ends it: what was written is given to the kernel as far as that takes it, and nothing is called any more. NULL is
 * allowed. May be called in any callback. */
void channel_destroy(struct channel *channel);
/* Ends it as channel_destroy does, but so that the other side sees an error: a reset, or an alert of TLS. A close would say that
 * everything has come. Bytes that still wait may be dropped. */
void channel_reset(struct channel *channel);

/* Queues bytes, which are copied. Only when opened. What is bad about it is told by closed. */
void channel_write(struct channel *channel, const void *data, size_t size);
/* Nothing more is written: the other side is told so when all has gone. What it sends is taken as before. Only when opened. */
void channel_shut(struct channel *channel);
/* Pauses or resumes reading from the socket. The owner still gets the bytes that were already read. A paused channel does not
 * notice that the other side has closed. Only when opened. */
void channel_pause(struct channel *channel, bool paused);
/* Has soon called once, before the loop waits. Only when opened. */
void channel_soon(struct channel *channel);
/* Bytes that are written and not given to the kernel yet. */
size_t channel_backlog(const struct channel *channel);
/* Bytes of memory that those occupy; or that they may come to occupy, if so many more are written whenever it is not busy. */
size_t channel_memory(const struct channel *channel, size_t more);
/* Bytes that the kernel has been given in all. */
uint64_t channel_sent(const struct channel *channel);
/* Makes it busy much sooner, while memory is short; or ends that. */
void channel_throttle(struct channel *channel, bool throttled);
/* Whether so much waits, or was written in this turn, that no more ought to be written: when that has changed, drained is called.
 * A channel that has failed drops what is written, and is busy for good. So a loop that writes until then always ends. */
bool channel_busy(struct channel *channel);
/* Lets the kernel keep enough unsent bytes to feed the link at its present speed while the loop does other work. Call it
 * before a large write; it costs two system calls. */
void channel_fit(struct channel *channel);
/* Has drained called when little waits, also if it was not busy. */
void channel_tell_drained(struct channel *channel);
/* Who is on the other side, by its certificate; NULL where it has shown none, or the channel is plain. Valid while opened. */
const struct tls_identity *channel_identity(const struct channel *channel);
/* The other side's address as text, "1.2.3.4:567", "[::1]:567". */
#define CHANNEL_ADDRESS_SIZE 64u
void channel_address(const struct channel *channel, char text[CHANNEL_ADDRESS_SIZE]);
/* The addresses of the other side and of this one. The family of one that is not known is AF_UNSPEC. */
void channel_ends(const struct channel *channel, struct sockaddr_storage *there, struct sockaddr_storage *here);
/* Its socket, to ask the kernel about; -1 when there is none. */
int channel_socket(const struct channel *channel);
/* Gives the user whose socket a connected TCP socket on a loopback address is connected to, as the kernel tells it.
 * -ENOENT when it has been closed meanwhile, or is not on this machine; -ENOTSUP if the kernel lacks the
 * module tcp_diag; -EACCES where it does not tell for another reason. Does not block. */
int channel_peer_uid(int socket, uid_t *uid);

/* ---- Slow links ---- */

#define CHANNEL_SLOW_MS 250u   /* a backlog that takes so long to cross the link makes it slow */
#define CHANNEL_STUCK_MS 1000u /* so long without an acknowledgement makes it stuck */

enum channel_delivery {
	CHANNEL_PROMPT, /* the link holds nothing up; the process at its end may */
	CHANNEL_SLOW,   /* bytes arrive, but what is written now has to wait */
	CHANNEL_STUCK,  /* bytes are on their way, and the other machine does not acknowledge them */
};

/* How the written bytes get on, by what TCP knows. It costs two system calls at most. */
enum channel_delivery channel_delivery(const struct channel *channel);
/* Whether the other machine has acknowledged all that was written. It never does for a socket that was closed there. */
bool channel_is_acknowledged(const struct channel *channel);
/* Whether this machine still has data to send to the same address and port from an *orphan*: a socket that was closed,
 * as by the end of its process. False if the kernel does not tell. The kernel walks all its TCP sockets for this, so
 * call it rarely. */
bool channel_has_orphan(const struct channel *channel);

/* ---- Addresses ---- */

/* An address as text, and whether it is this machine's own, 127.0.0.0/8 or ::1. */
void channel_address_text(const struct sockaddr *address, char text[CHANNEL_ADDRESS_SIZE]);
bool channel_is_loopback(const struct sockaddr *address);

/* Bytes of a host's name or address, and of a port as text, each with its NUL. */
#define CHANNEL_HOST_SIZE 256
#define CHANNEL_PORT_SIZE 6

/* Splits HOST:PORT and [IPV6]:PORT; host is without brackets. The port is a number up to 65535; 0 is let through, for
 * those who listen. What is written like an address is one; anything else is a name of letters, digits, '-' and '_' in
 * labels of 1 to 63 bytes with dots between (and at the end), 253 bytes in all. -EINVAL with a sentence that has the
 * address and what is wrong with it; host and port are then undefined. */
int channel_split(const char *address, char host[CHANNEL_HOST_SIZE], char port[CHANNEL_PORT_SIZE],
                  struct clog_error *err);
/* Looks HOST:PORT up, to listen there; of several addresses the first. -EINVAL with a sentence. Blocks. */
int channel_look_up(const char *listen, struct sockaddr_storage *address, struct clog_error *err);
/* For who listens under TLS: when HOST is a name that stands for this machine alone (Debian's installer gives a machine's name
 * the address 127.0.1.1), although the machine has other addresses, the address becomes all of them. Names of the kind of
 * localhost stay. Returns whether it has changed the address. */
bool channel_widen(const char *listen, struct sockaddr_storage *address);
/* Applies the rules of all listeners to an address that listen was looked up to. One that is guarded, by TLS or by a list of
 * networks, is widened. Any other must be loopback. Returns 1 if it was widened, else 0; or -EACCES with a sentence that names the service. */
int channel_admit(const char *service, const char *listen, bool guarded, struct sockaddr_storage *address,
                  struct clog_error *err);
/* Looks listen up, admits it, and listens there; address gets what was bound. Returns as channel_admit, or another error with a
 * sentence. Blocks. */
int channel_listen(struct uv_tcp_s *listener, const char *service, const char *listen, bool guarded, int backlog,
                   void (*cb)(struct uv_stream_s *listener, int status), struct sockaddr_storage *address,
                   struct clog_error *err);
/* Why it was widened. */
#define CHANNEL_WIDENED                                                                                                \
	"listening on all interfaces so that other machines can connect: here the host name resolves to loopback"

/* ---- Names ----
 *
 * Looked up by c-ares, as an errand where there are any. Callbacks come from the loop, one at a time, and may call anything here,
 * resolver_destroy included. /etc/hosts, /etc/resolv.conf and /etc/nsswitch.conf are read anew for each lookup, so that
 * a process that lives for months follows the network it is in; search domains count.
 *
 * If c-ares finds nothing, the C library is asked too, on a thread. It knows all sources of nsswitch.conf, and searches on
 * after a domain that fails. It does not come first, because it waits 5 s for each server that is down. */

struct resolver;

/* Of one lookup; what is found past that is left out. */
#define RESOLVE_ADDRESSES_MAX 16u
/* Records of one SRV answer that are looked at, and how many of the hosts they name are resolved. */
#define RESOLVE_RECORDS_MAX 64u
#define RESOLVE_TARGETS_MAX 16u
/* Lookups under way in one resolver. */
#define RESOLVE_LOOKUPS_MAX 64u
/* A lookup is over by then, answered or not, so that a client can name the cause within its default deadline. */
#define RESOLVE_TIMEOUT_MS 9000u
/* One attempt of c-ares is over by then. */
#define RESOLVE_ATTEMPT_MS 5000u

/* Each a sockaddr_in or sockaddr_in6 with its port, the best first: no address is there twice. */
struct resolved {
	struct sockaddr_storage addresses[RESOLVE_ADDRESSES_MAX];
	size_t count;
};

/* The end of a lookup. status 0: resolved has at least one address, and the sentence is empty. Else resolved is NULL
 * and the sentence says of which name what is wrong:
 *   -ENOENT     there is no such name, or it has no address
 *   -ETIMEDOUT  no server answered in time
 *   -EAGAIN     the servers failed, refused or cannot be reached
 *   -EBADMSG    the answer cannot be read
 *   -EINVAL     the name is none that can be asked for
 *   -ENOMEM
 * Both pointers are borrowed for the call. */
typedef void (*resolve_cb)(void *arg, int status, const struct resolved *resolved, const char *sentence);

/* servers NULL asks the system's DNS servers; else it names others, "127.0.0.1:5353" or several with commas between
 * (-EINVAL when it does not), and a lookup is one attempt of c-ares. The caller frees by resolver_destroy. */
int resolver_create(struct resolver **resolver, struct uv_loop_s *loop, const char *servers, struct clog_error *err);

/* Attempts that start from now on take at most timeout_ms (not 0), RESOLVE_ATTEMPT_MS if this is never called; a server is
 * given a fifth of it before the next is asked. */
void resolver_timeout(struct resolver *resolver, unsigned timeout_ms);

/* Pending callbacks are not called any more. The resolver is freed at once, its lookups when the loop has run their
 * handles' close callbacks: the loop has to go round once more. NULL is legal. */
void resolver_destroy(struct resolver *resolver);

/* The addresses of "HOST:PORT", IPv6 and IPv4 in the order of RFC 6724: those that this machine can reach first. Of
 * "1.2.3.4:PORT" and "[::1]:PORT" the address itself, and nobody is asked.
 *
 * 0: cb is called once, later, from the loop. Else it never is: -EINVAL (channel_split has the sentence), -EAGAIN when
 * RESOLVE_LOOKUPS_MAX are under way, -ENOMEM, -EMFILE and the like. */
int resolve_address(struct resolver *resolver, const char *address, resolve_cb cb, void *arg);

/* The members behind "NAME:PORT", which is what `dns:NAME:PORT` means, with the same results as resolve_address.
 *
 * If NAME has SRV records, the addresses of the hosts in them with the ports in them, by priority and, drawn by lot, by
 * weight (RFC 2782). Else the addresses of NAME with PORT; but a NAME that begins with '_' is never anything else than
 * that of a service. Where a NAME without '_' has SRV records, and some of them have PORT, the others are left out: a
 * headless Service of Kubernetes has under its plain name the records of all its ports. */
int resolve_service(struct resolver *resolver, const char *name_and_port, resolve_cb cb, void *arg);

/* No callback with that arg will be called any more. */
void resolve_cancel(struct resolver *resolver, void *arg);

#endif
