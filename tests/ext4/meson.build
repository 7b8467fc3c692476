# keys/ beside a folder of ext4. docs/reference/programs.md lists the differences.
foreach name, variant : {'ext4': 'Plain', 'ext4_unit_user': 'Plain', 'ext4_renamed': 'Renamed', 'ext4_hand_over': 'HandOver',
  'ext4_remote': 'Remote', 'ext4_cut_off': 'CutOff', 'ext4_stale': 'Stale'}
  test(name, python, args: ['-B', files('ext4.py'), clogd, variant], depends: clog, timeout: 600,
    env: name == 'ext4_unit_user' ? {'CLOG_TEST_UNIT': '1'} : {},
    suite: ['ext4', 'system', 'long'] + (name in ['ext4_unit_user', 'ext4_renamed'] ? ['variants'] : []))
endforeach
