pool_lib = static_library('pool', 'ceiling.c', 'pool.c', include_directories: root)
pool_dep = declare_dependency(link_with: pool_lib, include_directories: root)
