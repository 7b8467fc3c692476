topic_admin_lib = static_library('topic_admin', 'change.c', 'check.c', 'judge.c', 'listing.c', 'plan.c', 'show.c', include_directories: root,
  implicit_include_directories: false, dependencies: [error_dep, service_dep, gate_dep])
topic_admin_dep = declare_dependency(link_with: topic_admin_lib, dependencies: [error_dep, service_dep, gate_dep])
