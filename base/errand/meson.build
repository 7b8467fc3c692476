errand_lib = static_library('errand', 'errand.c', 'server.c', 'spawn.c', include_directories: root,
  implicit_include_directories: false, dependencies: dependency('libuv'))
errand_dep = declare_dependency(link_with: errand_lib, include_directories: root, dependencies: dependency('libuv'))
