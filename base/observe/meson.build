observe_lib = static_library('observe', 'certificate.c', 'denied.c', 'event.c', 'metrics.c', 'page.c', 'process.c', 'reached.c', 'recent.c', 'writer.c', include_directories: root,
  dependencies: [pool_dep, dependency('threads')])
observe_dep = declare_dependency(link_with: observe_lib, include_directories: root, dependencies: [pool_dep, dependency('threads')])
