openssl_dep = dependency('openssl', version: '>=3.0')

tls_lib = static_library('tls', 'context.c', 'describe.c', 'folder.c', 'identity.c', 'issue.c', 'pem.c', 'renew.c', 'replace.c',
  'stream.c', 'wire.c', include_directories: root,
  implicit_include_directories: false, dependencies: [error_dep, fileset_dep, openssl_dep])
tls_dep = declare_dependency(link_with: tls_lib, dependencies: openssl_dep)
