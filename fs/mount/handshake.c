#include "fs/mount/handshake.h"

#include "base/error/error.h"
#include "fs/mount/kernel.h"

#include <errno.h>
#include <linux/fuse.h>
#include <string.h>
#include <unistd.h>

/* Linux 6.9's passthrough, which older headers lack: its flag in flags2, and the place of max_stack_depth. */
#define PASSTHROUGH (1U << (37 - 32))
#define STACK_DEPTH_PLACE (offsetof(struct fuse_init_out, flags2) + sizeof(uint32_t))

bool handshake_offers_passthrough(const struct fs *fs)
{
	struct fuse_init_in offer;
	memcpy(&offer, fs->keep.head->init + sizeof(struct fuse_in_header), sizeof offer);
	return (offer.flags & FUSE_INIT_EXT) && (offer.flags2 & PASSTHROUGH);
}

/* Without KILLPRIV_V2 the kernel would ask for an extended attribute before each write. With it, the mount has to clear
 * the set-user-ID bit of a file that is written, and no file here has one. */
static void ask_for_passthrough(struct fuse_init_out *init)
{
	const uint32_t depth = 1; /* the backing files are on a filesystem that is not stacked itself */
	init->flags |= FUSE_INIT_EXT | FUSE_HANDLE_KILLPRIV_V2;
	init->flags2 |= PASSTHROUGH;
	memcpy((char *)init + STACK_DEPTH_PLACE, &depth, sizeof depth);
}

/* Raises max_pages in the answer to FUSE_INIT: libfuse asks for just FS_PIECE_SIZE bytes, only 16 pages of 64 KiB.
 * Returns false if the kernel could still split a record's write, as before Linux 4.20. */
static bool raise_pages(char answer[static KEEP_REQUEST_SIZE], uint32_t size)
{
	char *const place = answer + sizeof(struct fuse_out_header);
	struct fuse_init_out init;
	if (size < sizeof(struct fuse_out_header) + sizeof init)
		return false;
	memcpy(&init, place, sizeof init);
	init.max_pages = KERNEL_PIECE_PAGES;
	memcpy(place, &init, sizeof init);
	return (init.flags & FUSE_MAX_PAGES) != 0 && init.max_write == FS_PIECE_SIZE;
}

/* Passes FUSE_INIT to libfuse, and captures its reply in `answer`. Returns the reply's size, or 0 if it is unusable. */
static uint32_t answer_first(struct fs *fs, const struct fuse_buf *request, char answer[static KEEP_REQUEST_SIZE])
{
	fs->first_answer = answer;
	fs->first_answer_size = 0;
	fuse_session_process_buf(fs->session, request);
	fs->first_answer = NULL;
	return raise_pages(answer, fs->first_answer_size) ? fs->first_answer_size : 0;
}

/* Sets the flags `more` in an answer to FUSE_INIT, and returns all of its flags. */
static uint32_t add_flags(char answer[static KEEP_REQUEST_SIZE], uint32_t more)
{
	char *const place = answer + sizeof(struct fuse_out_header) + offsetof(struct fuse_init_out, flags);
	uint32_t flags;
	memcpy(&flags, place, sizeof flags);
	flags |= more;
	memcpy(place, &flags, sizeof flags);
	return flags;
}

/* Sends the saved answer to FUSE_INIT with additions. Those are not saved, so that an older clogd can take over. */
static bool send_first(const struct fs *fs)
{
	struct keep_head *const head = fs->keep.head;
	char answer[KEEP_REQUEST_SIZE];
	struct fuse_init_out init;
	memcpy(answer, head->answer, sizeof answer);
	memcpy(&init, answer + sizeof(struct fuse_out_header), sizeof init);
	/* libfuse 3.14 never asks for parallel lookups. Without them, callers behind a slow lookup cannot be killed. */
	init.flags |= FUSE_PARALLEL_DIROPS | FUSE_FLOCK_LOCKS;
	/* Beyond max_background the kernel delays releases, so a flock(2) could overtake the close that frees its lock.
	 * The kernel lowers this number for an unprivileged mount. */
	init.max_background = UINT16_MAX;
	head->has_passthrough = fs->spool.spool != NULL && handshake_offers_passthrough(fs);
	if (head->has_passthrough)
		ask_for_passthrough(&init);
	memcpy(answer + sizeof(struct fuse_out_header), &init, sizeof init);
	head->sends_flock = true;
	return write(fuse_session_fd(fs->session), answer, head->answer_size) == (ssize_t)head->answer_size;
}

int handshake_begin(struct fs *fs, struct clog_error *err)
{
	struct keep_head *const head = fs->keep.head;
	int size;
	do
		size = fuse_session_receive_buf(fs->session, &fs->request);
	while (size == -EINTR);
	if (size <= 0 || (size_t)size > sizeof head->init)
		return clog_error_set(err, -EPROTO, "/dev/fuse: the kernel did not send a valid FUSE_INIT request");
	memcpy(head->init, fs->request.mem, (size_t)size);
	head->init_size = (uint32_t)size;
	head->answer_size = answer_first(fs, &(struct fuse_buf){.mem = fs->request.mem, .size = (size_t)size},
	                                 head->answer);
	if (head->answer_size == 0)
		return clog_error_set(
			err, -EINVAL,
			"/dev/fuse: this kernel cannot pass a write of 1 MiB in one piece, so records could be split");
	if (!send_first(fs))
		return clog_error_set(err, -EPROTO,
		                      "/dev/fuse: the kernel rejected the reply to FUSE_INIT");
	return 0;
}

int handshake_repeat(struct fs *fs)
{
	struct keep_head *const head = fs->keep.head;
	char request[KEEP_REQUEST_SIZE], answer[KEEP_REQUEST_SIZE] = {0};
	memcpy(request, head->init, head->init_size);
	const uint32_t size = answer_first(fs, &(struct fuse_buf){.mem = request, .size = head->init_size}, answer);
	add_flags(answer, add_flags(head->answer, 0) & FUSE_FLOCK_LOCKS);
	return size == head->answer_size && memcmp(answer, head->answer, size) == 0 ? 0 : -EPROTO;
}

uint32_t handshake_minor(const struct fs *fs)
{
	struct fuse_init_in offer;
	memcpy(&offer, fs->keep.head->init + sizeof(struct fuse_in_header), sizeof offer);
	return offer.minor;
}

void handshake_note_flock(struct fs *fs)
{
	add_flags(fs->keep.head->answer, FUSE_FLOCK_LOCKS);
}
