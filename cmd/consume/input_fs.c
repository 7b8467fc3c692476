/* It speaks the kernel's protocol itself: libfuse mounts only on a folder, and Debian 12's has no FUSE_TMPFILE. */
#include "cmd/consume/input_fs.h"

#include "cmd/consume/handler_input.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define TRANSFER_SIZE_MAX (128u << 10) /* bytes of one read or write: FUSE's default of 32 pages */
#define ALLOW_MMAP (1u << (36 - 32))   /* FUSE_DIRECT_IO_ALLOW_MMAP in flags2, which older headers lack */

/* A node. Its address is its id. */
struct file {
	int memory;
	uint64_t size;    /* of the record */
	uint64_t end;     /* of the words behind it */
	uint64_t created; /* in seconds since 1970 */
};

/* An open file. Its address is its handle. A write moves the kernel's position as a read does, and the handler must not
 * miss as many bytes. So positions are shifted, by the same rule as for `take`: for as long as they stay between the
 * end of the last write and the end of the reads since. */
struct opening {
	uint64_t shift;
	uint64_t begin, end;
};

struct request {
	struct fuse_in_header head;
	union {
		struct fuse_init_in init;
		struct fuse_read_in read;
		struct fuse_release_in release;
		struct {
			struct fuse_write_in head;
			char bytes[TRANSFER_SIZE_MAX];
		} write;
	};
};

struct server {
	int device, socket;
	struct request request;
};

/* ---- Requests ---- */

static void reply(const struct server *server, int error, const void *data, size_t size)
{
	struct fuse_out_header head = {
		.len = (uint32_t)(sizeof head + size), .error = error, .unique = server->request.head.unique};
	const struct iovec parts[] = {{&head, sizeof head}, {(void *)data, size}};
	if (writev(server->device, parts, 2) < 0 && errno != ENOENT && errno != ENODEV)
		_exit(1); /* the caller would wait for ever */
}

static void *address(uint64_t number)
{
	return (void *)(uintptr_t)number; /* NOLINT(performance-no-int-to-ptr): the kernel returns what we gave it */
}

static struct fuse_attr attributes(uint64_t node)
{
	const struct file *file = node == FUSE_ROOT_ID ? &(struct file){0} : address(node);
	return (struct fuse_attr){.ino = (uint64_t)file->memory + 1,
	                          .size = file->size,
	                          .blocks = (file->size + 511) / 512,
	                          .atime = file->created,
	                          .mtime = file->created,
	                          .ctime = file->created,
	                          .mode = node == FUSE_ROOT_ID ? S_IFDIR | 0700 : S_IFREG | 0777,
	                          .nlink = 1,
	                          .uid = geteuid(),
	                          .gid = getegid()};
}

static struct fuse_open_out new_opening(void)
{
	return (struct fuse_open_out){.fh = (uintptr_t)calloc(1, sizeof(struct opening)),
	                              .open_flags = FOPEN_DIRECT_IO | FOPEN_NOFLUSH};
}

static void open_again(const struct server *server)
{
	const struct fuse_open_out opened = new_opening();
	reply(server, opened.fh == 0 ? -ENOMEM : 0, &opened, opened.fh == 0 ? 0 : sizeof opened);
}

/* clog has sent the memory file first. */
static void create(const struct server *server)
{
	struct {
		struct fuse_entry_out entry;
		struct fuse_open_out opened;
	} made = {.opened = new_opening()};
	struct file *file = calloc(1, sizeof *file);
	if (file == NULL || made.opened.fh == 0 ||
	    sidecar_receive(server->socket, &file->size, sizeof file->size, &file->memory, false) != 0 ||
	    file->memory < 0) {
		free(file);
		free(address(made.opened.fh));
		reply(server, -ENOMEM, NULL, 0);
		return;
	}
	file->end = file->size;
	file->created = (uint64_t)time(NULL);
	made.entry = (struct fuse_entry_out){.nodeid = (uintptr_t)file, .attr = attributes((uintptr_t)file)};
	reply(server, 0, &made, sizeof made);
}

static uint64_t unshift(struct opening *opening, uint64_t position)
{
	if (position < opening->begin || position > opening->end)
		*opening = (struct opening){0};
	return position - opening->shift;
}

static void read_record(const struct server *server, const struct file *file)
{
	static char bytes[TRANSFER_SIZE_MAX];
	const struct fuse_read_in *read = &server->request.read;
	/* A read without an owner fills the page cache, for a mapping. */
	struct opening *opening = read->read_flags & FUSE_READ_LOCKOWNER ? address(read->fh) : &(struct opening){0};
	const uint64_t wanted = unshift(opening, read->offset), position = MIN(wanted, file->size);
	const size_t size = MIN(MIN(read->size, sizeof bytes), file->size - position);
	const bool whole = pread(file->memory, bytes, size, (off_t)position) == (ssize_t)size;
	opening->end = MAX(opening->end, read->offset + size);
	reply(server, whole ? 0 : -EIO, bytes, whole ? size : 0);
}

/* Makes one line of a write. */
static bool append_word(struct server *server, struct file *file)
{
	const struct fuse_write_in *write = &server->request.write.head;
	char *const line = server->request.write.bytes;
	const size_t size = MIN(write->size, HANDLER_INPUT_WORD_SIZE_MAX - 1);
	for (char *at = line; (at = memchr(at, '\n', size - (size_t)(at - line))) != NULL;)
		*at = ' ';
	line[size] = '\n';
	if (pwrite(file->memory, line, size + 1, (off_t)file->end) != (ssize_t)size + 1)
		return false;
	file->end += size + 1;
	struct opening *opening = address(write->fh);
	unshift(opening, write->offset);
	opening->shift += write->size;
	opening->begin = opening->end = write->offset + write->size;
	return true;
}

/* A write from the page cache is no word: the handler has changed its shared mapping. */
static void write_word(struct server *server, struct file *file)
{
	const struct fuse_write_in *write = &server->request.write.head;
	const struct fuse_write_out written = {.size = write->size};
	const bool taken = (write->write_flags & FUSE_WRITE_CACHE) || append_word(server, file);
	reply(server, taken ? 0 : -ENOSPC, &written, taken ? sizeof written : 0);
}

/* A file is looked up once, when it is created, so the first FORGET is its end. */
static void forget(uint64_t node)
{
	if (node == FUSE_ROOT_ID)
		return;
	close(((struct file *)address(node))->memory);
	free(address(node));
}

static void forget_many(const struct request *request)
{
	const struct fuse_batch_forget_in *batch = (const void *)&request->write;
	const struct fuse_forget_one *all = (const void *)(batch + 1);
	for (uint32_t i = 0; i < batch->count; i++)
		forget(all[i].nodeid);
}

static void serve(struct server *server)
{
	const uint64_t node = server->request.head.nodeid;
	switch (server->request.head.opcode) {
	case FUSE_TMPFILE:
		create(server);
		break;
	case FUSE_OPEN:
		open_again(server);
		break;
	case FUSE_GETATTR:
	case FUSE_SETATTR: /* `> /dev/stdin` truncates nothing */
		reply(server, 0, &(struct fuse_attr_out){.attr = attributes(node)}, sizeof(struct fuse_attr_out));
		break;
	case FUSE_STATFS:
		reply(server, 0, &(struct fuse_statfs_out){.st.bsize = 4096}, sizeof(struct fuse_statfs_out));
		break;
	case FUSE_READ:
		read_record(server, address(node));
		break;
	case FUSE_WRITE:
		write_word(server, address(node));
		break;
	case FUSE_RELEASE:
		free(address(server->request.release.fh));
		reply(server, 0, NULL, 0);
		break;
	case FUSE_FORGET:
		forget(node);
		break;
	case FUSE_BATCH_FORGET:
		forget_many(&server->request);
		break;
	case FUSE_INTERRUPT: /* every request is answered at once */
		break;
	default:
		reply(server, server->request.head.opcode == FUSE_IOCTL ? -ENOTTY : -ENOSYS, NULL, 0);
	}
}

/* ---- Mounting ---- */

static bool write_text(const char *path, const char *text)
{
	const int fd = open(path, O_WRONLY);
	const bool written = fd >= 0 && write(fd, text, strlen(text)) > 0;
	close(fd);
	return written;
}

static bool enter_user_namespace(void)
{
	char users[32], groups[32];
	snprintf(users, sizeof users, "%u %u 1", geteuid(), geteuid());
	snprintf(groups, sizeof groups, "%u %u 1", getegid(), getegid());
	return unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0 && write_text("/proc/self/uid_map", users) &&
	       write_text("/proc/self/setgroups", "deny") && write_text("/proc/self/gid_map", groups);
}

static bool set_number(int context, const char *option, unsigned number)
{
	char text[16];
	snprintf(text, sizeof text, "%u", number);
	return fsconfig(context, FSCONFIG_SET_STRING, option, text, 0) == 0;
}

/* Returns the descriptor of the root, or -1. *for_all: it serves every user that a handler can become. */
static int mount_nowhere(struct server *server, bool *for_all)
{
	int context = fsopen("fuse", 0), root = -1;
	const bool privileged = context >= 0;
	*for_all = privileged || (geteuid() != 0 && prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0) == 1);
	if (!privileged && enter_user_namespace())
		context = fsopen("fuse", 0);
	server->device = context >= 0 ? open("/dev/fuse", O_RDWR) : -1;
	if (server->device >= 0 && set_number(context, "fd", (unsigned)server->device) &&
	    set_number(context, "user_id", geteuid()) && set_number(context, "group_id", getegid()) &&
	    fsconfig(context, FSCONFIG_SET_STRING, "rootmode", "40700", 0) == 0 &&
	    (!privileged || fsconfig(context, FSCONFIG_SET_FLAG, "allow_other", NULL, 0) == 0) &&
	    fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0)
		root = fsmount(context, 0, MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV);
	close(context);
	return root;
}

/* False once the file system has ended. */
static bool receive(struct server *server)
{
	while (read(server->device, &server->request, sizeof server->request) < 0)
		if (errno != EINTR && errno != ENOENT)
			return false;
	return true;
}

static void run(int socket)
{
	static struct server server;
	const struct fuse_init_in *offer = &server.request.init;
	bool as_good;
	server.socket = socket;
	const int root = mount_nowhere(&server, &as_good);
	if (root < 0 || !receive(&server) || !(offer->flags & FUSE_INIT_EXT))
		return;
	const struct fuse_init_out choice = {.major = FUSE_KERNEL_VERSION,
	                                     .minor = FUSE_KERNEL_MINOR_VERSION,
	                                     .max_readahead = TRANSFER_SIZE_MAX,
	                                     .flags = FUSE_INIT_EXT,
	                                     .flags2 = offer->flags2 & ALLOW_MMAP,
	                                     .max_write = TRANSFER_SIZE_MAX};
	as_good &= choice.flags2 != 0;
	reply(&server, 0, &choice, sizeof choice);
	sidecar_send(socket, &as_good, sizeof as_good, root);
	close(root);
	while (receive(&server))
		serve(&server);
}

/* ---- In clog ---- */

void input_fs_start(struct input_fs *fs)
{
	*fs = (struct input_fs){.root = -1};
	if (sidecar_start(&fs->sidecar, "exec-stdin", run, false) == 0)
		sidecar_receive(fs->sidecar.socket, &fs->used, sizeof fs->used, &fs->root, true);
	/* Until it has asked, the kernel takes the folder for root's, whom a user namespace does not know. */
	if (fs->root < 0 || fstat(fs->root, &(struct stat){0}) != 0)
		input_fs_stop(fs);
}

void input_fs_stop(struct input_fs *fs)
{
	if (fs->root >= 0)
		close(fs->root);
	fs->root = -1;
	sidecar_stop(&fs->sidecar);
}

bool input_fs_insist(struct input_fs *fs)
{
	fs->used = true;
	return fs->root >= 0;
}

/* Without O_DIRECT, sendfile(2) would read the page cache, where positions are not shifted. */
int input_fs_open(struct input_fs *fs, int memory, uint64_t size)
{
	if (fs->root < 0 || !fs->used)
		return -ENODEV;
	int rc = sidecar_send(fs->sidecar.socket, &size, sizeof size, memory);
	if (rc == 0 && (rc = openat(fs->root, ".", O_TMPFILE | O_RDWR | O_DIRECT | O_CLOEXEC, 0600)) < 0)
		rc = -errno;
	if (rc < 0)
		input_fs_stop(fs); /* the next file must not get a memory file that is left in the socket */
	return rc;
}
