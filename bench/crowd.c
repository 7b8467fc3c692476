/* TLS clients that all connect at the same moment, in one thread. Each shows a certificate, sends one request, waits
 * for an answer that contains WORD, and hangs up.
 *
 *   bench_crowd HOST PORT TLS REQUEST WORD CLIENTS TIMEOUT SECONDS
 *
 * TLS is a folder of certificates, and REQUEST a file. A try fails after TIMEOUT seconds. With SECONDS 0 each client
 * tries once; otherwise it connects again at once, for so long. Prints an empty line when the clients begin, and at
 * the end how many tries succeeded, and how many failed.
 *
 * To spare the processor, the clients do not verify the server. Their first ClientHellos are made in advance. */
#include "bench/times.h"

#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#define CLIENTS_MAX 16384U
#define TEXT_SIZE 4096U /* of the request, and of the answer up to WORD */
#define LOOK_MS 20      /* between two checks of the deadlines */
#define EVENTS_MAX 16

struct client {
	SSL *tls; /* NULL after its last try */
	uint64_t deadline_ns;
	size_t answer_size;
	int socket;
	bool asked;
	char answer[TEXT_SIZE];
};

static struct client clients[CLIENTS_MAX];
static struct sockaddr_in address = {.sin_family = AF_INET};
static SSL_CTX *context;
static char request[TEXT_SIZE];
static size_t request_size;
static const char *word;
static uint64_t timeout_ns, end_ns;
static int poller;
static unsigned trying, succeeded, failed;

static void require(bool holds, const char *what)
{
	if (holds)
		return;
	fprintf(stderr, "bench_crowd: cannot %s: %s\n", what, strerror(errno));
	exit(1);
}

static int trust(X509_STORE_CTX *store, void *arg)
{
	return 1;
}

static void load_certificate(const char *folder)
{
	char path[PATH_MAX];
	context = SSL_CTX_new(TLS_client_method());
	require(context != NULL && SSL_CTX_set1_groups_list(context, "X25519") == 1, "set up TLS");
	SSL_CTX_set_cert_verify_callback(context, trust, NULL);
	SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
	SSL_CTX_set_read_ahead(context, 1);
	snprintf(path, sizeof path, "%s/cert.pem", folder);
	require(SSL_CTX_use_certificate_chain_file(context, path) == 1, "read cert.pem");
	snprintf(path, sizeof path, "%s/key.pem", folder);
	require(SSL_CTX_use_PrivateKey_file(context, path, SSL_FILETYPE_PEM) == 1, "read key.pem");
}

/* Leaves the ClientHello in a buffer. */
static void prepare(struct client *client)
{
	client->tls = SSL_new(context);
	require(client->tls != NULL, "set up a connection");
	SSL_set_bio(client->tls, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
	SSL_connect(client->tls);
	client->asked = false;
	client->answer_size = 0;
}

static void begin(struct client *client)
{
	struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLET, .data.ptr = client};
	client->socket = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
	require(client->socket >= 0, "create a socket");
	setsockopt(client->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
	require(connect(client->socket, (struct sockaddr *)&address, sizeof address) == 0 || errno == EINPROGRESS,
	        "connect");
	require(epoll_ctl(poller, EPOLL_CTL_ADD, client->socket, &event) == 0, "poll a socket");
	client->deadline_ns = times_now_ns() + timeout_ns;
	trying++;
}

static void end(struct client *client, bool success)
{
	succeeded += success;
	failed += !success;
	trying--;
	close(client->socket);
	SSL_free(client->tls);
	client->tls = NULL;
	if (times_now_ns() < end_ns) {
		prepare(client);
		begin(client);
	}
}

/* Sends the prepared ClientHello, and lets TLS use the socket from then on. */
static bool greet(struct client *client)
{
	char *hello;
	const long size = BIO_get_mem_data(SSL_get_wbio(client->tls), &hello);
	return write(client->socket, hello, (size_t)size) == size && SSL_set_fd(client->tls, client->socket) == 1;
}

static void advance(struct client *client)
{
	if (SSL_get_rfd(client->tls) < 0 && !greet(client)) {
		end(client, false);
		return;
	}
	int rc = client->asked ? 1 : SSL_write(client->tls, request, (int)request_size);
	client->asked = rc > 0;
	while (rc > 0) {
		rc = SSL_read(client->tls, client->answer + client->answer_size,
		              (int)(TEXT_SIZE - client->answer_size));
		client->answer_size += rc > 0 ? (size_t)rc : 0;
		if (memmem(client->answer, client->answer_size, word, strlen(word)) != NULL) {
			end(client, true);
			return;
		}
	}
	const int error = SSL_get_error(client->tls, rc);
	ERR_clear_error();
	if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE)
		end(client, false);
}

static void run(unsigned count, uint64_t duration_ns)
{
	struct epoll_event events[EVENTS_MAX];
	end_ns = duration_ns > 0 ? times_now_ns() + duration_ns : 0;
	for (unsigned i = 0; i < count; i++)
		begin(&clients[i]);
	for (uint64_t look_ns = 0; trying > 0 && (end_ns == 0 || look_ns < end_ns);) {
		const int ready = epoll_wait(poller, events, EVENTS_MAX, LOOK_MS);
		for (int i = 0; i < ready; i++)
			advance(events[i].data.ptr);
		if (times_now_ns() < look_ns + LOOK_MS * UINT64_C(1000000))
			continue;
		look_ns = times_now_ns();
		for (unsigned i = 0; i < count; i++)
			if (clients[i].tls != NULL && clients[i].deadline_ns < look_ns)
				end(&clients[i], false);
	}
}

int main(int argc, char **argv)
{
	const unsigned long count = argc == 9 ? strtoul(argv[6], NULL, 10) : 0;
	if (count == 0 || count > CLIENTS_MAX || inet_pton(AF_INET, argv[1], &address.sin_addr) != 1) {
		fprintf(stderr, "usage: bench_crowd HOST PORT TLS REQUEST WORD CLIENTS TIMEOUT SECONDS\n");
		return 2;
	}
	signal(SIGPIPE, SIG_IGN);
	address.sin_port = htons((uint16_t)strtoul(argv[2], NULL, 10));
	load_certificate(argv[3]);
	FILE *const file = fopen(argv[4], "rb");
	require(file != NULL, "open the request");
	request_size = fread(request, 1, sizeof request, file);
	fclose(file);
	word = argv[5];
	timeout_ns = (uint64_t)(strtod(argv[7], NULL) * 1e9);
	poller = epoll_create1(0);
	for (unsigned i = 0; i < count; i++)
		prepare(&clients[i]);
	printf("\n");
	fflush(stdout);
	run((unsigned)count, (uint64_t)(strtod(argv[8], NULL) * 1e9));
	printf("%u %u\n", succeeded, failed);
	return 0;
}
