error_lib = static_library('error', 'advice.c', 'clean.c', 'error.c', 'refusal.c', include_directories: root)
error_dep = declare_dependency(link_with: error_lib, include_directories: root)
