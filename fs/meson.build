# As a system's headers: those of libfuse 3.17 have a stray semicolon, which -Wpedantic would refuse.
fuse_dep = dependency('fuse3', version: '>=3.14.0', include_type: 'system')
uring_dep = dependency('liburing', include_type: 'system')
fs_lib = static_library('fs',
  'access.c', 'admin.c', 'append.c', 'claim.c', 'command.c', 'connection.c', 'defer.c', 'draft.c', 'folder.c', 'follow.c', 'handle.c', 'keep.c', 'lines.c', 'listing.c', 'logs.c',
  'members.c', 'mounts.c', 'node.c', 'operations.c', 'pending.c', 'placeholder.c', 'records.c', 'refuse.c', 'reply.c', 'retention.c',
  'alias.c', 'answers.c', 'cursor.c', 'file.c', 'parts.c', 'process.c', 'readers.c', 'since.c',
  'session.c', 'settle.c', 'stream.c', 'submit.c', 'text.c', 'tree.c', 'write.c',
  include_directories: root,
  dependencies: [error_dep, service_dep, auth_dep, observe_dep, trace_dep, fuse_dep, uring_dep, dependency('libuv')])
fs_dep = declare_dependency(link_with: fs_lib, include_directories: root,
  dependencies: [error_dep, service_dep, auth_dep, observe_dep, trace_dep, fuse_dep, uring_dep, dependency('libuv')])
