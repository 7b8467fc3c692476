fileset_lib = static_library('fileset', 'avoid.c', 'fileset.c', 'watch.c', include_directories: root,
  implicit_include_directories: false, dependencies: errand_dep)
fileset_dep = declare_dependency(link_with: fileset_lib, dependencies: errand_dep)
