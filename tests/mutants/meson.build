# The cluster's unit tests, linked once more with members that can be made mutants.
mutants_lib = static_library('mutants', 'mutants.c', 'switch.c', include_directories: root, c_args: '-DCLOG_MUTANTS')
mutants_dep = declare_dependency(link_whole: mutants_lib, dependencies: test_disk_dep,
  link_args: ['-Wl,--wrap=memory_disk_door', '-Wl,--wrap=log_job_run', '-Wl,--wrap=expect_header'])

# With the product's limits, unlike the simulator's. Only short tests run it, so a quick build counts most.
hooked_lib = static_library('cluster_hooked', cluster_sources, cluster_switches, 'chosen.c', include_directories: root,
  implicit_include_directories: false, c_args: ['-DCLOG_MUTANTS', '-U_FORTIFY_SOURCE'], dependencies: cluster_needs,
  override_options: ['optimization=0', 'debug=false'])

catchers = [executable('shim', '../cluster/raft/test_shim.c', '../cluster/raft/core_host.c', include_directories: root,
  c_args: '-DCLOG_MUTANTS', link_whole: hooked_lib, dependencies: [mutants_dep, cmocka_dep, cluster_needs])]
foreach name, program : cluster_tests
  catchers += executable(name, objects: program.extract_all_objects(recursive: false), link_whole: hooked_lib,
    link_with: several_lib, dependencies: [mutants_dep, cluster_host_dep, cluster_needs], link_args: '-Wl,--strip-debug')
endforeach
test('mutants', find_program('/usr/bin/python3'), args: ['-B', files('catch.py'), meson.current_build_dir()],
  depends: catchers, suite: 'mutants', timeout: 120)
