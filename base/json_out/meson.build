json_out_lib = static_library('json_out', 'json_out.c', include_directories: root)
json_out_dep = declare_dependency(link_with: json_out_lib, include_directories: root)
