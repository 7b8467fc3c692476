# The objects for Kubernetes, and what pods made of them go through.
test('manifests', python, args: ['-B', files('manifests.py')], suite: ['deploy', 'long'], timeout: 180)
test('rehearsal', python, args: ['-B', files('rehearsal.py'), meson.project_build_root()], suite: ['deploy', 'slow'],
  depends: [clogd, clog], timeout: 300, priority: 1)
