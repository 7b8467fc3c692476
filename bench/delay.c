/* A network with a delay and a bounded rate, for members on one machine. It needs no netem.
 *
 *   bench_delay DEVICE DELAY_US MBIT_S     the delay of each direction; the rate to each destination, 0 for no bound
 *
 * It creates a TUN device and prints a line. The caller gives the device the addresses A.B.0.N and a route to
 * A.B.1.0/24. A packet from A.B.0.M to A.B.1.N comes back as one from A.B.1.M to A.B.0.N. That exchange leaves all
 * checksums valid. Unlike a relay it delays TCP's acknowledgements too, so windows and socket buffers matter as they do
 * on a real link. */
#include "bench/times.h"

#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/virtio_net.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <unistd.h>

#define LANES 8u
#define BACKLOG_NS 20000000u /* the link's buffer: a packet that would wait longer for its turn is dropped */
#define READS_MAX 16u        /* before it looks for packets that are due */
#define HEADER_SIZE sizeof(struct virtio_net_hdr)
#define PACKET_SIZE_MAX (HEADER_SIZE + IP_MAXPACKET) /* TCP passes whole bursts, which saves system calls */
#define SOURCE (HEADER_SIZE + offsetof(struct iphdr, saddr))
#define DESTINATION (HEADER_SIZE + offsetof(struct iphdr, daddr))

struct packet {
	struct packet *next;
	uint64_t due_ns;
	size_t size;
	unsigned char bytes[];
};

/* The link to one destination. */
struct lane {
	struct packet *first, *last;
	uint64_t free_ns; /* when it has sent all that it has accepted */
};

static struct lane lanes[LANES];
static uint64_t delay_ns, mbit_s;

static void accept_packet(const unsigned char *bytes, size_t size)
{
	if (size < HEADER_SIZE + sizeof(struct iphdr) || bytes[HEADER_SIZE] >> 4 != IPVERSION)
		return;
	struct lane *lane = &lanes[bytes[DESTINATION + 3] % LANES];
	const uint64_t now_ns = times_now_ns();
	struct packet *packet = lane->free_ns > now_ns + BACKLOG_NS ? NULL : malloc(sizeof *packet + size);
	if (packet == NULL)
		return;
	lane->free_ns = (lane->free_ns > now_ns ? lane->free_ns : now_ns) + (mbit_s == 0 ? 0 : size * 8000 / mbit_s);
	*packet = (struct packet){.due_ns = lane->free_ns + delay_ns, .size = size};
	memcpy(packet->bytes, bytes, size);
	packet->bytes[SOURCE + 2] = bytes[DESTINATION + 2];
	packet->bytes[DESTINATION + 2] = bytes[SOURCE + 2];
	*(lane->first == NULL ? &lane->first : &lane->last->next) = packet;
	lane->last = packet;
}

/* Delivers the packets that are due. Returns when the next one is. */
static uint64_t deliver(int device)
{
	const uint64_t now_ns = times_now_ns();
	uint64_t next_ns = now_ns + 999999999u;
	for (struct lane *lane = lanes; lane < lanes + LANES; lane++) {
		while (lane->first != NULL && lane->first->due_ns <= now_ns) {
			struct packet *packet = lane->first;
			lane->first = packet->next;
			if (write(device, packet->bytes, packet->size) < 0)
				perror("bench_delay: a packet is lost");
			free(packet);
		}
		if (lane->first != NULL && lane->first->due_ns < next_ns)
			next_ns = lane->first->due_ns;
	}
	return next_ns;
}

int main(int argc, char **argv)
{
	static unsigned char bytes[PACKET_SIZE_MAX];
	struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
	if (argc != 4) {
		fprintf(stderr, "usage: bench_delay DEVICE DELAY_US MBIT_S\n");
		return 2;
	}
	snprintf(request.ifr_name, sizeof request.ifr_name, "%s", argv[1]);
	delay_ns = strtoull(argv[2], NULL, 10) * 1000;
	mbit_s = strtoull(argv[3], NULL, 10);
	const int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
	if (device < 0 || ioctl(device, TUNSETIFF, &request) != 0 ||
	    ioctl(device, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4) != 0) {
		perror("bench_delay: /dev/net/tun");
		return 1;
	}
	prctl(PR_SET_TIMERSLACK, 1);
	puts(request.ifr_name);
	fflush(stdout);
	for (;;) {
		ssize_t size;
		for (unsigned i = 0; i < READS_MAX && (size = read(device, bytes, sizeof bytes)) > 0; i++)
			accept_packet(bytes, (size_t)size);
		const uint64_t next_ns = deliver(device), now_ns = times_now_ns();
		const struct timespec wait = {.tv_nsec = next_ns > now_ns ? (long)(next_ns - now_ns) : 0};
		ppoll(&(struct pollfd){.fd = device, .events = POLLIN}, 1, &wait, NULL);
	}
}
