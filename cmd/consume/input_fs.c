/* Speaks the FUSE protocol directly: libfuse mounts only on a folder, and Debian 12's has no FUSE_TMPFILE. */
#include "cmd/consume/input_fs.h"

#include "base/chain/chain.h"
#include "cmd/consume/input_file.h"
#include "cmd/consume/input_rewind.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define TRANSFER_SIZE_MAX (128u << 10) /* the most bytes in one read or write: FUSE's default of 32 pages */
#define ALLOW_MMAP (1u << (36 - 32))   /* FUSE_DIRECT_IO_ALLOW_MMAP in flags2, which older headers lack */
#define TRUSTED_S 3600u                /* how long the kernel may cache attributes */
#define NOFLUSH_MINOR 35u              /* the protocol's version from which the kernel knows FOPEN_NOFLUSH */

/* The sidecar's first message, which carries the root folder. */
struct greeting {
	bool as_good; /* its files can do all that a memfd can */
	bool shares;  /* as in struct input_fs */
};

/* A message from clog to the sidecar about one file. */
struct message {
	enum {
		MESSAGE_MEMORY, /* carries the memfd; sent before clog creates the file */
		MESSAGE_STDIN,  /* sent after the creation; carries the file if the sidecar can close it */
		MESSAGE_END,    /* the file's handler has ended */
	} kind;
	int name; /* identifies the file: the number of clog's descriptor for the memfd */
	uint64_t size;
};

struct request {
	struct fuse_in_header head;
	union {
		struct fuse_init_in init;
		struct fuse_open_in open;
		struct fuse_getattr_in getattr;
		struct fuse_setattr_in setattr;
		struct fuse_read_in read;
		struct fuse_lseek_in seek;
		struct fuse_release_in release;
		struct {
			struct fuse_write_in head;
			char bytes[TRANSFER_SIZE_MAX];
		} write;
	};
};

/* The FUSE server. Node ids are addresses of struct input_file, and file handles those of struct input_opening. */
struct server {
	int device;
	int socket; /* -1: clog has ended */
	pid_t clog;
	bool caching;
	struct input_file *newest; /* the file being set up, between MESSAGE_MEMORY and MESSAGE_STDIN */
	struct input_file *copied; /* the list of files for which the server has a duplicate of stdin */
	struct request request;
};

/* ---- Requests ---- */

static void send_to_kernel(const struct server *server, uint64_t unique, int code, const void *data, size_t size)
{
	struct fuse_out_header head = {.len = (uint32_t)(sizeof head + size), .error = code, .unique = unique};
	const struct iovec parts[] = {{&head, sizeof head}, {(void *)data, size}};
	if (writev(server->device, parts, 2) < 0 && errno != ENOENT && errno != ENODEV)
		_exit(1); /* otherwise the requesting process would wait forever */
}

static void reply(const struct server *server, int error, const void *data, size_t size)
{
	send_to_kernel(server, server->request.head.unique, error, data, error == 0 ? size : 0);
}

static void *address(uint64_t number)
{
	return (void *)(uintptr_t)number; /* NOLINT(performance-no-int-to-ptr): the kernel returns what we gave it */
}

/* The mtime changes once a reply has overwritten cached pages, which makes the kernel drop them. It does so in the
 * requesting process; if the sidecar invalidated the pages, it would wait for their locks. */
static struct fuse_attr attributes(uint64_t node)
{
	const struct input_file *file = node == FUSE_ROOT_ID ? &(struct input_file){0} : address(node);
	return (struct fuse_attr){.ino = (uint64_t)file->memory + 1,
	                          .size = file->size,
	                          .blocks = (file->size + 511) / 512,
	                          .atime = file->created,
	                          .mtime = file->created,
	                          .mtimensec = file->overwritten,
	                          .ctime = file->created,
	                          .mode = node == FUSE_ROOT_ID ? S_IFDIR | 0700 : S_IFREG | 0777,
	                          .nlink = 1,
	                          .uid = geteuid(),
	                          .gid = getegid()};
}

static void show_attributes(const struct server *server, uint64_t node)
{
	const struct request *request = &server->request;
	const bool opened = request->head.opcode == FUSE_GETATTR && (request->getattr.getattr_flags & FUSE_GETATTR_FH);
	struct fuse_attr_out shown = {.attr = attributes(node)};
	if (node != FUSE_ROOT_ID) {
		shown.attr.size = input_file_size(address(node), opened ? address(request->getattr.fh) : NULL,
		                                  request->head.pid);
		shown.attr_valid = input_file_size_is_cacheable(address(node)) ? TRUSTED_S : 0;
	}
	reply(server, 0, &shown, sizeof shown);
}

static struct fuse_open_out handle_of(const struct input_opening *opening, bool cached)
{
	return (struct fuse_open_out){.fh = (uintptr_t)opening,
	                              .open_flags = FOPEN_NOFLUSH | (cached ? 0 : FOPEN_DIRECT_IO)};
}

static void open_again(const struct server *server, struct input_file *file)
{
	bool cached;
	const struct input_opening *opening = input_file_open(file, server->request.open.flags, &cached);
	const struct fuse_open_out opened = handle_of(opening, cached);
	reply(server, opening == NULL ? -ENOMEM : 0, &opened, sizeof opened);
}

static void create(const struct server *server)
{
	const struct input_file *file = server->newest;
	struct {
		struct fuse_entry_out entry;
		struct fuse_open_out opened;
	} made = {.entry = {.nodeid = (uintptr_t)file, .entry_valid = TRUSTED_S}};
	if (file != NULL) {
		made.entry.attr = attributes(made.entry.nodeid);
		made.opened = handle_of(&file->first, file->cacheable);
	}
	reply(server, file == NULL ? -ENOMEM : 0, &made, sizeof made);
}

/* Makes the kernel forget the size, if the current request has made it uncacheable. Call it before the answer. */
static void expire_size(const struct server *server, const struct input_file *file, bool was_cacheable)
{
	const struct fuse_notify_inval_inode_out only_attributes = {.ino = (uintptr_t)file, .off = -1};
	if (was_cacheable && !input_file_size_is_cacheable(file))
		send_to_kernel(server, 0, FUSE_NOTIFY_INVAL_INODE, &only_attributes, sizeof only_attributes);
}

static void read_record(struct server *server, struct input_file *file)
{
	static char bytes[TRANSFER_SIZE_MAX];
	struct fuse_read_in *read = &server->request.read;
	const bool was_cacheable = input_file_size_is_cacheable(file);
	read->size = MIN(read->size, sizeof bytes);
	const ssize_t size = input_file_read(file, address(read->fh), read, server->request.head.pid, bytes);
	expire_size(server, file, was_cacheable);
	reply(server, (int)MIN(size, 0), bytes, (size_t)size);
}

static void confirm_write(const struct server *server, int status)
{
	const struct fuse_write_out written = {.size = server->request.write.head.size};
	reply(server, status, &written, sizeof written);
}

/* In the child that rewinds. With the device open, it could wait for ever for a sidecar that has died. */
static void release_writer(void *arg)
{
	const struct server *server = arg;
	confirm_write(server, 0);
	close(server->device);
}

static void seek(const struct server *server, struct input_file *file)
{
	const int64_t position = input_file_seek(file, address(server->request.seek.fh), &server->request.seek);
	reply(server, (int)MIN(position, 0), &(struct fuse_lseek_out){(uint64_t)position},
	      sizeof(struct fuse_lseek_out));
}

static void write_word(struct server *server, struct input_file *file)
{
	const struct fuse_write_in *write = &server->request.write.head;
	const bool was_cacheable = input_file_size_is_cacheable(file);
	const int rc = input_file_write(file, address(write->fh), write, server->request.write.bytes);
	expire_size(server, file, was_cacheable);
	const bool rewinds = rc == 0 &&
	                     input_file_wants_rewind(file, address(write->fh), write, server->request.write.bytes);
	const pid_t child = rewinds ? fork() : -1;
	if (child == 0) {
		input_rewind(server->clog, (pid_t)server->request.head.pid, file->copy, release_writer, server);
		_exit(0);
	}
	if (child < 0)
		confirm_write(server, rc);
}

/* Destroys a file at its first FUSE_FORGET: the kernel looks each file up only once, when it is created. */
static void forget(uint64_t node)
{
	if (node != FUSE_ROOT_ID)
		input_file_destroy(address(node));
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
	case FUSE_CREATE:
		create(server);
		break;
	case FUSE_LOOKUP:
	case FUSE_UNLINK:
		reply(server, server->request.head.opcode == FUSE_LOOKUP ? -ENOENT : 0, NULL, 0);
		break;
	case FUSE_OPEN:
		open_again(server, address(node));
		break;
	case FUSE_SETATTR: /* changes nothing, so that `> /dev/stdin` does not truncate */
		if (node != FUSE_ROOT_ID && (server->request.setattr.valid & FATTR_MTIME))
			input_file_touch(address(node));
		show_attributes(server, node);
		break;
	case FUSE_GETATTR:
		show_attributes(server, node);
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
	case FUSE_LSEEK:
		seek(server, address(node));
		break;
	case FUSE_RELEASE:
		input_file_close(address(node), address(server->request.release.fh));
		reply(server, 0, NULL, 0);
		break;
	case FUSE_FORGET:
		forget(node);
		break;
	case FUSE_BATCH_FORGET:
		forget_many(&server->request);
		break;
	case FUSE_INTERRUPT: /* nothing to interrupt: every request is answered at once */
		break;
	default:
		reply(server, server->request.head.opcode == FUSE_IOCTL ? -ENOTTY : -ENOSYS, NULL, 0);
	}
}

/* ---- Messages ---- */

/* Closes the duplicate of stdin of the file with this name, or of all files if the name is -1. */
static void drop_copies(struct server *server, int name)
{
	for (struct input_file *file = server->copied; file != NULL; file = file->next)
		if (name < 0 || file->name == name) {
			CHAIN_LEAVE(file, next, place);
			input_file_drop_copy(file);
		}
}

static void take_message(struct server *server)
{
	struct input_file *file = server->newest;
	struct message message;
	int fd;
	server->newest = NULL;
	if (sidecar_receive(server->socket, &message, sizeof message, &fd, false) != 0) {
		server->socket = -1;
		drop_copies(server, -1);
	} else if (message.kind == MESSAGE_END) {
		drop_copies(server, message.name);
	} else if (message.kind == MESSAGE_MEMORY && fd >= 0) {
		server->newest = input_file_create(fd, message.size, &server->caching);
	} else if (fd >= 0 && file != NULL) {
		file->copy = fd;
		file->name = message.name;
		CHAIN_JOIN(server->copied, file, next, place);
	} else if (fd >= 0) {
		close(fd);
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

/* Mounts the file system without a mount point. Returns the descriptor of its root, or -1. Sets *for_all if every user
 * that a handler can become may access it. */
static int mount_nowhere(struct server *server, bool *for_all)
{
	int context = fsopen("fuse", 0), root = -1;
	const bool privileged = context >= 0;
	*for_all = privileged || (geteuid() != 0 && prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0) == 1);
	if (!privileged && enter_user_namespace())
		context = fsopen("fuse", 0);
	server->device = context >= 0 ? open("/dev/fuse", O_RDWR | O_NONBLOCK) : -1;
	if (server->device >= 0 && set_number(context, "fd", (unsigned)server->device) &&
	    set_number(context, "user_id", geteuid()) && set_number(context, "group_id", getegid()) &&
	    fsconfig(context, FSCONFIG_SET_STRING, "rootmode", "40700", 0) == 0 &&
	    (!privileged || fsconfig(context, FSCONFIG_SET_FLAG, "allow_other", NULL, 0) == 0) &&
	    fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0)
		root = fsmount(context, 0, MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV);
	close(context);
	return root;
}

/* Waits for the next FUSE request, and handles clog's messages meanwhile. Returns false once the file system has ended.
 * poll(2) checks the socket last, so no request overtakes an earlier message. */
static bool receive(struct server *server)
{
	for (;;) {
		struct pollfd sources[] = {{.fd = server->device, .events = POLLIN},
		                           {.fd = server->socket, .events = POLLIN}};
		if (poll(sources, 2, -1) < 0)
			continue;
		if (sources[1].revents != 0)
			take_message(server);
		else if (read(server->device, &server->request, sizeof server->request) >= 0)
			return true;
		else if (errno != EINTR && errno != ENOENT && errno != EAGAIN)
			return false;
	}
}

static void run(int socket)
{
	static struct server server;
	const struct fuse_init_in *offer = &server.request.init;
	bool as_good;
	server.socket = socket;
	server.clog = getppid();
	signal(SIGCHLD, SIG_IGN);
	const int root = mount_nowhere(&server, &as_good);
	if (root < 0 || !receive(&server))
		return;
	const struct fuse_init_out choice = {.major = FUSE_KERNEL_VERSION,
	                                     .minor = FUSE_KERNEL_MINOR_VERSION,
	                                     .max_readahead = TRANSFER_SIZE_MAX,
	                                     .flags = FUSE_INIT_EXT | FUSE_AUTO_INVAL_DATA | FUSE_BIG_WRITES,
	                                     .flags2 = offer->flags2 & ALLOW_MMAP,
	                                     .max_write = TRANSFER_SIZE_MAX};
	as_good &= choice.flags2 != 0;
	server.caching = as_good; /* otherwise only handlers that read after a reply use it */
	reply(&server, 0, &choice, sizeof choice);
	const struct greeting greeting = {.as_good = as_good, .shares = offer->minor >= NOFLUSH_MINOR};
	sidecar_send(socket, &greeting, sizeof greeting, root);
	close(root);
	while (receive(&server))
		serve(&server);
}

/* ---- In clog ---- */

void input_fs_start(struct input_fs *fs)
{
	struct greeting greeting = {0};
	*fs = (struct input_fs){.root = -1};
	if (sidecar_start(&fs->sidecar, "exec-stdin", run, false) == 0)
		sidecar_receive(fs->sidecar.socket, &greeting, sizeof greeting, &fs->root, true);
	fs->used = greeting.as_good;
	fs->shares = greeting.shares;
	/* The fstat is needed: until then the kernel takes the folder for root's, whom a user namespace does not
	 * map. */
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

static int tell(const struct input_fs *fs, struct message message, int fd)
{
	return sidecar_send(fs->sidecar.socket, &message, sizeof message, fd);
}

/* Creates a file without a name. Without O_DIRECT, sendfile(2) would read the page cache, where positions are not
 * shifted past replies. O_TMPFILE on FUSE needs Linux 6.1. */
static int create_unnamed(int root)
{
	const int flags = O_RDWR | O_DIRECT | O_CLOEXEC;
	int fd = openat(root, ".", O_TMPFILE | flags, 0600);
	if (fd < 0 && errno == EOPNOTSUPP && (fd = openat(root, "record", O_CREAT | O_EXCL | flags, 0600)) >= 0)
		unlinkat(root, "record", 0); /* if this fails, so does the next open */
	return fd < 0 ? -errno : fd;
}

int input_fs_open(struct input_fs *fs, int memory, uint64_t size)
{
	if (fs->root < 0 || !fs->used)
		return -ENODEV;
	int rc = tell(fs, (struct message){MESSAGE_MEMORY, memory, size}, memory);
	if (rc == 0)
		rc = create_unnamed(fs->root);
	if (rc < 0)
		input_fs_stop(fs); /* or the next file would get the memfd that is left in the socket */
	else
		tell(fs, (struct message){MESSAGE_STDIN, memory, size}, fs->shares ? rc : -1);
	return rc;
}

void input_fs_close(struct input_fs *fs, int memory)
{
	if (fs->root >= 0)
		tell(fs, (struct message){MESSAGE_END, memory, 0}, -1);
}
