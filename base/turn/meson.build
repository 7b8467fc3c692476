turn_lib = static_library('turn', 'turn.c', include_directories: root, implicit_include_directories: false,
  dependencies: [observe_dep, dependency('libuv')])
turn_dep = declare_dependency(link_with: turn_lib, include_directories: root, dependencies: dependency('libuv'))
