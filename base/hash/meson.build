hash_lib = static_library('hash', 'hash.c', include_directories: root,
  dependencies: [dependency('libsodium'), dependency('threads')])
hash_dep = declare_dependency(link_with: hash_lib, include_directories: root)
