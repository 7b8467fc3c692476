# As a system's headers: those of libfuse 3.17 have a stray semicolon, which -Wpedantic would refuse.
fuse_dep = dependency('fuse3', version: '>=3.14.0', include_type: 'system')
uring_dep = dependency('liburing', include_type: 'system')
fs_lib = static_library('fs',
  'access.c', 'files/admin.c', 'files/append.c', 'files/claim.c', 'command.c', 'mount/connection.c', 'defer.c', 'files/draft.c', 'mount/folder.c', 'files/follow.c', 'handle.c', 'mount/keep.c', 'mount/kernel.c', 'files/lines.c', 'listing.c', 'logs.c',
  'members.c', 'mount/mounts.c', 'node.c', 'operations.c', 'pending.c', 'mount/placeholder.c', 'files/records.c', 'refuse.c', 'reply.c',
  'alias.c', 'mount/answers.c', 'files/cursor.c', 'file.c', 'files/parts.c', 'process.c', 'files/readers.c', 'files/since.c',
  'files/holders.c', 'files/job.c', 'files/job_link.c', 'files/job_pending.c', 'files/job_take.c', 'files/job_wait.c', 'files/xattr.c',
  'inquiry.c', 'probe.c', 'files/job_callers.c', 'files/job_size.c', 'files/job_words.c', 'files/skip.c', 'files/skip_text.c',
  'mount/session.c', 'settle.c', 'files/stream.c', 'files/stream_inode.c', 'submit.c', 'files/text.c', 'tree.c', 'write.c',
  'files/writers.c', 'keys/calls.c', 'keys/close.c', 'keys/folder.c', 'keys/move.c', 'keys/names.c', 'keys/nodes.c',
  'keys/open.c', 'keys/operations.c', 'keys/temporary.c', 'quota.c', 'inotify/audience.c',
  'inotify/changes.c', 'inotify/inotify.c', 'inotify/requests.c', 'inotify/toucher.c', 'inotify/touches.c', 'inotify/watched.c',
  include_directories: root,
  dependencies: [error_dep, errand_dep, service_dep, gate_dep, auth_dep, observe_dep, trace_dep, fuse_dep, uring_dep, dependency('libuv')])
fs_dep = declare_dependency(link_with: fs_lib, include_directories: root,
  dependencies: [error_dep, errand_dep, service_dep, gate_dep, auth_dep, observe_dep, trace_dep, fuse_dep, uring_dep, dependency('libuv')])
