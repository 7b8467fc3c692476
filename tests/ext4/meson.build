# keys/ beside a folder of ext4. docs/reference/programs.md lists the differences.
foreach name, variant : {'ext4': 'Plain', 'ext4_renamed': 'Renamed', 'ext4_hand_over': 'HandOver', 'ext4_remote': 'Remote',
  'ext4_cut_off': 'CutOff', 'ext4_stale': 'Stale'}
  test(name, python, args: ['-B', files('ext4.py'), clogd, variant], depends: clog, timeout: 600,
    suite: ['ext4', 'callers', 'system', 'long'] + {'ext4_renamed': ['variants', 'slow'], 'ext4_remote': ['slow']}.get(name, []))
endforeach
foreach setting, variant : {'root': 'Plain', 'unseen': 'OneMount'}
  test('ext4_' + setting, python, args: ['-B', files('ext4.py'), clogd, variant], depends: clog, timeout: 600,
    env: {'CLOG_TEST_SETTING': setting}, suite: ['ext4', 'callers', 'system', 'variants', 'slow'])
endforeach
