/* tls: TLS 1.3 between those who know each other by certificates of one authority, over bytes in memory: nothing here
 * knows sockets or an event loop.
 *
 * Who somebody is, is in the certificate's subject alternative name, URI:clog://CLUSTER/member/NAME or .../client/NAME;
 * both sides show theirs, and each checks the other's against the authority; a client need not where that is let in. There
 * is no resumption, no early data, and nothing older than TLS 1.3 where nobody asks for it. Who connects finds a member at
 * the other side, or nobody; and may offer protocols (ALPN): then the one that is spoken must be among them.
 *
 * A context may be used on any thread, a stream on one at a time. Errors are negative errno with a sentence. */
#ifndef CLOG_BASE_TLS_TLS_H
#define CLOG_BASE_TLS_TLS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct clog_error;
struct fileset;

#define TLS_NAME_SIZE 64               /* bytes of a name, its NUL included */
#define TLS_FILE_SIZE_MAX (256u << 10) /* bytes in a file of certificates or a key */

/* What a certificate is for. */
enum tls_kind { TLS_MEMBER, TLS_CLIENT };

/* Who somebody is. Both names are of A-Z a-z 0-9 . _ -, and do not begin with a dot. */
struct tls_identity {
	enum tls_kind kind;
	char cluster[TLS_NAME_SIZE];
	char name[TLS_NAME_SIZE];
};

/* ---- Contexts: whom one trusts, and who one is ---- */

/* Counted references. */
struct tls_context;

/* Loads ca.pem, cert.pem and key.pem from a folder; where one is not there, the file that Kubernetes and cert-manager have in
 * its place: ca.crt, tls.crt, tls.key. Errors, each with a sentence that names the file: the file system's;
 * -EFBIG; -EBADMSG for what is no file, not PEM, or not certificates or a key throughout; -EINVAL for UTF-16; -EACCES for a key that others
 * can read (tls_secret_check), that is not the certificate's, or a certificate that is not by that authority, not valid now, not for clog,
 * or of a member that may not both connect and accept. A key with a password is refused; nobody is asked for one.
 * Blocks, but not on a file that has no end. */
int tls_context_load(struct tls_context **context, const char *folder, struct clog_error *err);
/* The files of a folder that count, for fileset_read. */
#define TLS_FILES "ca.pem ca.crt cert.pem tls.crt key.pem tls.key"
/* As tls_context_load, from copies of the folder's TLS_FILES, so it does not block. With `optional`, a folder without a
 * certificate gives a context from ca.pem alone. That only connects, trusts the members of any cluster of the
 * authority, and has no identity: its user logs in by other means, such as a token. */
int tls_context_parse(struct tls_context **context, const char *folder, const struct fileset *files, bool optional,
                      struct clog_error *err);
/* The same in place of a context with a certificate, whose reference it drops. With files NULL it reads them, which
 * blocks. Also -EACCES if the new certificate is somebody else's. After an error *context stays. */
int tls_context_renew(struct tls_context **context, const char *folder, const struct fileset *files,
                      struct clog_error *err);
/* Of the protocols that who connects offers, where any are, one of these is chosen; without this call "h2". Each has its size
 * before it, as in ALPN: "\x08http/1.1". Static; before the context's first stream. */
void tls_context_speaks(struct tls_context *context, const char *protocols);
struct tls_context *tls_context_ref(struct tls_context *context);
/* The last one frees. NULL is allowed. */
void tls_context_unref(struct tls_context *context);
/* Who the context's own certificate says that one is; NULL for one that has none. Valid as long as the context. */
const struct tls_identity *tls_context_identity(const struct tls_context *context);

/* Until when a context is good for anything: of the certificates that it stands on, its own and those up to the authority's,
 * the one that ends first. Of an authority alone it is the last. */
struct tls_expiry {
	char file[4096];        /* where it is */
	int64_t begin_s, end_s; /* when it is valid, in seconds since 1970 */
};
/* Valid as long as the context. */
const struct tls_expiry *tls_context_expiry(const struct tls_context *context);

#define TLS_FINGERPRINT_SIZE 65 /* bytes of a SHA-256 in hex, its NUL included */
/* Of a context with a certificate: whether that is valid for a host's name or address, and its SHA-256, as browsers show it. */
bool tls_context_covers(const struct tls_context *context, const char *host);
void tls_context_fingerprint(const struct tls_context *context, char text[static TLS_FINGERPRINT_SIZE]);

/* ---- The folder ---- */

/* Whether there is a certificate, and not an authority alone. */
bool tls_folder_certified(const char *folder);
struct stat;
/* Whether a file can have a secret, such as a key or a token: -EACCES with a sentence where others than its owner may read or
 * write it. Only what is root's may be readable for its group. */
int tls_secret_check(const struct stat *found, const char *path, struct clog_error *err);

/* ---- Streams ---- */

/* One side of a connection. */
struct tls_stream;

/* Which side it is: the one that begins; or the one that lets in whom it trusts, by a certificate; anybody, and a
 * certificate that is shown has to be good; anybody, who may speak TLS 1.2, with ephemeral keys and authenticated ciphers
 * only, besides. */
enum tls_side { TLS_CONNECT, TLS_ACCEPT, TLS_ACCEPT_ANYBODY, TLS_ACCEPT_ANYBODY_1_2 };

/* Creates a side, which takes a reference to the context; one without a certificate only connects. -ENOMEM. */
int tls_stream_create(struct tls_stream **stream, struct tls_context *context, enum tls_side side);
/* NULL is allowed. */
void tls_stream_destroy(struct tls_stream *stream);

/* Takes bytes from the wire, all of them, and goes on with the handshake; once it is ready, call tls_stream_read until
 * there is no more, since what is not read is kept. -EACCES: who is there is not trusted, or does not say who it is;
 * -EPROTO: it does not speak TLS as new as wanted, or not rightly; -ENOMEM. What is pending after an error tells the other side.
 * After an error of any call but -ENODATA the stream only fails. */
int tls_stream_receive(struct tls_stream *stream, const void *data, size_t size, struct clog_error *err);
/* The same without a copy, once the stream is ready. The bytes are borrowed until tls_stream_read has given 0, or until
 * the next call of this, which drops what is left of them. */
void tls_stream_lend(struct tls_stream *stream, const void *data, size_t size);
/* Whether the handshake is done and the other side is let in. With TLS 1.3 the side that connects is ready before the
 * other has judged its certificate: what it writes then may be thrown away, and that it was refused comes later, as an
 * error of tls_stream_read. Only an answer tells it that it was let in. */
bool tls_stream_ready(const struct tls_stream *stream);
/* Who the other side is; NULL for one that is let in without a certificate. Only when ready; valid as long as the stream. */
const struct tls_identity *tls_stream_peer(const struct tls_stream *stream);

/* Gives what was received in clear: how many bytes, 0 when there are no more for now. -ENODATA when the other side has
 * ended the stream in order; -EPROTO for what was changed on the way. */
ssize_t tls_stream_read(struct tls_stream *stream, void *data, size_t capacity, struct clog_error *err);
/* Whether the other side has ended the stream in order: that a wire ends without it may be somebody's doing. */
bool tls_stream_closed(const struct tls_stream *stream);
/* Encrypts bytes, all of them, which then are pending. Only when ready. -ENOMEM, -EPROTO. */
int tls_stream_write(struct tls_stream *stream, const void *data, size_t size, struct clog_error *err);
/* Ends the stream in order: what says so is pending then. */
void tls_stream_close(struct tls_stream *stream);

/* The bytes that are to go on the wire, borrowed until the next call; and that so many of them, and not more than are
 * pending, have gone. */
size_t tls_stream_pending(const struct tls_stream *stream, const void **data);
void tls_stream_sent(struct tls_stream *stream, size_t size);
/* Bytes of memory that the pending ones occupy. */
size_t tls_stream_memory(const struct tls_stream *stream);

/* ---- Issuing certificates ----
 *
 * New keys use the curve P-256, and have no password. */

#define TLS_DAYS_MAX 36500u /* that a certificate is valid */
#define TLS_HOSTS_MAX 64u   /* that a member is reached by */
#define TLS_HOST_SIZE 254u  /* bytes of a host's name, its NUL included */
#define TLS_LEAF_DAYS 365u  /* default */
#define TLS_ROOT_DAYS 3650u /* default */

/* Whether a text is a name, of a cluster, a member or a client. */
bool tls_name_ok(const char *name);

/* Makes an authority for a cluster in a folder: ca.pem, whose name tells the cluster, and ca-key.pem. The folder is made
 * when it is not there, and readable for its owner alone. -EEXIST when there is a ca.pem already (a ca-key.pem without one
 * is what a crash has left, and is replaced), -EBUSY while another makes one there, -EINVAL for what is no name, or the
 * file system's error, each with a sentence. Blocks. */
int tls_authority_create(const char *folder, const char *cluster, unsigned days, struct clog_error *err);

/* What a certificate is to be for. */
struct tls_issue {
	enum tls_kind kind;
	const char *name;
	const char *const *hosts; /* of a member: names and addresses by which it is reached, without a port */
	size_t host_count;
	unsigned days;
};
/* Issues a certificate by the authority in a folder, with a new key, into another folder, which is made when it is not
 * there: ca.pem, cert.pem and key.pem, as tls_context_load wants them. Those that are there are replaced, each at once, so
 * that who loads them finds the old, the new, or a key that does not fit. Other authorities in ca.pem stay behind this one,
 * unless they have expired or are another cluster's: while an authority is replaced, both are trusted. It ends with the authority's own certificate
 * when it would be valid for longer. -EINVAL, -ENOENT where there is no authority, -EBADMSG where it is none of a
 * cluster's, -EACCES where it has expired or its key can be read by others, -EBUSY while another issues into that folder,
 * or the file system's error. Files keep their owners and modes, and a full disk changes none of them. Blocks. */
int tls_issue(const char *authority, const struct tls_issue *issue, const char *folder, struct clog_error *err);

/* ---- Changing a folder that is in use ----
 *
 * These calls block, and fail with a sentence. They check first, then write all new files, and only then rename them, so a
 * refusal or a full disk changes nothing. Files keep their names, owners and modes. A symbolic link stays, and its target is
 * replaced; -EROFS for a secret that Kubernetes has mounted. -EBUSY while another process changes the folder.
 *
 * With a new key there are two renames: a crash between them leaves a key that does not fit, until the call is repeated.
 *
 * `clog cert renew` calls tls_renew for each folder. Without --days, the new certificate lasts as long as the old one
 * did, and at least TLS_LEAF_DAYS. Without --new-key, a copy of just ca.pem and cert.pem is enough. If a folder is
 * refused, the command continues with the others, and exits with status 1. `clog cert install` calls tls_install.
 *
 * Running programs check the folder every second (base/fileset/fileset.h). They keep the old files if the new ones are
 * invalid or unreadable, if the folder's filesystem does not answer for 10 s, or if a link leads into the program's own
 * mount. clogd and `clog mount` then log certificates_kept, and their health is certificate_refused. */

/* What a folder's certificate says. */
struct tls_summary {
	struct tls_identity identity; /* of a folder with an authority alone, only the cluster: the name is empty */
	char hosts[TLS_HOSTS_MAX][TLS_HOST_SIZE];
	size_t host_count;
	int64_t end_s;   /* in seconds since 1970 */
	int64_t begin_s; /* likewise; 0 for an authority alone */
};
/* Reads it without verifying it, and needs no key. -EBADMSG if it is not for clog, or the file system's error. */
int tls_folder_summary(struct tls_summary *summary, const char *folder, struct clog_error *err);

/* How to renew. */
struct tls_renewal {
	unsigned days; /* from now, or until the authority ends */
	bool new_key;  /* else the certificate is for the old key, which need not be in the folder */
};
/* Replaces a folder's certificate, expired or not, with one that has the same names and hosts. Errors as for tls_issue;
 * -EACCES if the folder is of another cluster or does not trust the authority. Without new_key also -EACCES if another
 * authority issued the certificate or the key does not fit, and -ERANGE if it ends with the authority already. */
int tls_renew(const char *authority, const struct tls_renewal *renewal, const char *folder, struct clog_error *err);

/* Puts what a text in PEM has into a folder: self-signed certificates replace ca.pem, the others cert.pem, and a key, which
 * needs its certificate, key.pem. A text with nothing but CAs, intermediate or not, replaces ca.pem. -EBADMSG for any other
 * text; tls_context_load's error if the result would not load; -EACCES if it would be somebody else's. So
 * intermediate CAs that come with a certificate go into cert.pem, and do not change whom the folder trusts. It does not
 * need the authority's folder. */
int tls_install(const char *folder, const char *text, size_t size, struct clog_error *err);

/* Replaces another file of a folder in the same way. A new one is its owner's alone. It takes no lock. */
int tls_file_replace(const char *folder, const char *name, const char *text, size_t size, struct clog_error *err);

#endif
