auth_lib = static_library('auth', 'access.c', 'acl.c', 'acl_text.c', 'auth.c', 'base64url.c', 'key_set.c', 'keys.c',
  'token.c', 'users.c', 'verified.c', 'web_token.c',
  include_directories: root,
  dependencies: [error_dep, hash_dep, fileset_dep, dependency('jansson'), dependency('libcrypto')])
auth_dep = declare_dependency(link_with: auth_lib, include_directories: root, dependencies: error_dep)
