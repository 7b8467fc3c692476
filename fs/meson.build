# As a system's headers: those of libfuse 3.17 have a stray semicolon, which -Wpedantic would refuse.
fuse_dep = dependency('fuse3', version: '>=3.14.0', include_type: 'system')
uring_dep = dependency('liburing', include_type: 'system')
fs_lib = static_library('fs',
  'access.c', 'alias.c', 'caveats.c', 'command.c', 'defer.c', 'file.c', 'handle.c', 'late.c', 'listing.c', 'logs.c', 'members.c',
  'node.c', 'operations.c', 'parked.c', 'pending.c', 'quota.c', 'refuse.c', 'reply.c', 'settle.c',
  'refusals.c', 'submit.c', 'tree.c', 'write.c',
  'caller/caller.c', 'caller/guess.c', 'caller/questions.c',
  'caller/inquiry.c', 'caller/movers.c', 'caller/probe.c', 'caller/process.c', 'caller/programs.c', 'caller/writers.c',
  'files/acl.c', 'files/admin.c', 'files/append.c', 'files/claim.c', 'files/cursor.c', 'files/draft.c', 'files/follow.c',
  'files/holders.c', 'files/lines.c', 'files/parts.c', 'files/readers.c', 'files/records.c', 'files/since.c',
  'files/skip.c', 'files/skip_text.c', 'files/stream.c', 'files/stream_inode.c', 'files/text.c',
  'files/due.c', 'files/help.c', 'files/mapped.c', 'files/draft_settings.c', 'files/stand_in.c', 'files/xattr.c',
  'inotify/audience.c', 'inotify/changes.c', 'inotify/inotify.c', 'inotify/requests.c', 'inotify/toucher.c',
  'inotify/entries.c', 'inotify/key_events.c', 'inotify/saved.c', 'inotify/top.c', 'inotify/touches.c',
  'inotify/watched.c',
  'jobs/job.c', 'jobs/job_callers.c', 'jobs/job_link.c', 'jobs/job_pending.c', 'jobs/job_size.c', 'jobs/job_take.c',
  'jobs/job_wait.c', 'jobs/job_words.c',
  'keys/calls.c', 'keys/close.c', 'keys/create.c', 'keys/file.c', 'keys/lock.c', 'keys/visits.c', 'keys/write.c',
  'keys/folder.c', 'keys/move.c', 'keys/names.c', 'keys/nodes.c', 'keys/open.c',
  'keys/operations.c', 'keys/overdue.c', 'keys/temporary.c',
  'keys/watched.c',
  'locks/flock_claim.c', 'locks/flock_keep.c', 'locks/flock_queue.c', 'locks/flock_table.c', 'locks/locks.c',
  'mount/answers.c', 'mount/connection.c', 'mount/folder.c', 'mount/handshake.c', 'mount/keep.c', 'mount/kernel.c',
  'mount/mounts.c', 'mount/placeholder.c', 'mount/session.c',
  include_directories: root,
  dependencies: [error_dep, errand_dep, service_dep, gate_dep, auth_dep, observe_dep, trace_dep, fuse_dep, uring_dep, dependency('libuv')])
fs_dep = declare_dependency(link_with: fs_lib, include_directories: root,
  dependencies: [error_dep, errand_dep, service_dep, gate_dep, auth_dep, observe_dep, trace_dep, fuse_dep, uring_dep, dependency('libuv')])
