test('tls_stream', executable('tls_stream_test', 'stream_test.c', include_directories: root,
  dependencies: [tls_dep, error_dep, dependency('cmocka')]), suite: ['tls', 'exhaustive', 'slow'], timeout: 600)

tls_parts = static_library('tls_parts', 'certificates.c', 'pair.c', '../../log/fixture/folder.c', include_directories: root,
  implicit_include_directories: false, dependencies: [tls_dep, error_dep])

foreach name : ['both_ways', 'context', 'identity', 'issue', 'lenient', 'trust', 'wire']
  test('tls_' + name, executable('tls_' + name + '_test', name + '_test.c', include_directories: root,
    implicit_include_directories: false, link_with: tls_parts,
    dependencies: [tls_dep, error_dep, dependency('cmocka')]), suite: 'tls', timeout: 300)
endforeach

test('tls_channel', executable('tls_channel_test', 'channel_test.c', include_directories: root,
  implicit_include_directories: false, link_with: tls_parts,
  dependencies: [channel_dep, tls_dep, error_dep, dependency('libuv'), dependency('cmocka')]), suite: 'tls')

# Memory that runs out, this room's own and OpenSSL's.
test('tls_memory', executable('tls_memory_test', 'memory_test.c', include_directories: root,
  implicit_include_directories: false, link_with: tls_parts,
  dependencies: [tls_dep, error_dep, test_allocation_dep, dependency('cmocka')]), suite: ['tls', 'exhaustive', 'slow'], timeout: 300)

# For the system tests.
expired = executable('expired', 'expired.c', include_directories: root, implicit_include_directories: false,
  link_with: tls_parts, dependencies: tls_dep)
