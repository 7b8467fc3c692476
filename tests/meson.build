# One folder a room, one executable a source file; disk/ has the disks that they run on.
paths = import('fs')
subdir('style')
subdir('disk')
subdir('log')
subdir('base/buffer')
subdir('base/parse')
subdir('base/errand')
subdir('base/fileset')
subdir('base/observe')
subdir('base/state')
subdir('base/trace')
subdir('base/channel')
subdir('service')
subdir('cluster')
subdir('mutants')
subdir('sim')
subdir('net/acceptor')
subdir('net/http')
subdir('net/kafka')
subdir('net/rpc')
subdir('client')
subdir('base/auth')
subdir('fs')
subdir('base/tls')
subdir('cmd')
subdir('docs')
subdir('client/lib')
subdir('system')
subdir('upgrade')
subdir('compat')
subdir('faults')
subdir('package')
subdir('deploy')
subdir('fuzz')

# The slips link programs from several of these folders again.
slips = ['-B', files('mutants/slips.py')]
slip_programs = [clogd, kafka_group_moves]
foreach name, program : cluster_tests
  slip_programs += program
endforeach
test('slips_apply', python, args: slips, suite: 'mutants')
test('slips', python, args: [slips, meson.project_build_root()], depends: slip_programs, suite: ['mutants', 'slow'], timeout: 300)
