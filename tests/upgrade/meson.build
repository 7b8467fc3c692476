# Upgrades from the releases. The first test that needs a release builds it from the repository's history, while others wait for it
# (released.py). The timeouts allow for that; a test that hangs is ended earlier by its own watchdog.
last_release = ['under_load', 'way_back_080', 'from_080', 'stray_080', 'answers'] # .ci/run runs these
earlier = ['upgrade', 'level_3', 'level_4', 'hand_over', 'groups', 'from_030', 'with_030', 'load_040', 'from_040', 'level_5', 'backups',
  'flock', 'old_mounts', 'removals', 'waiting_040', 'exec_040', 'due_old_workers', 'waiting_jobs',
  'load_050', 'from_050', 'narrow_rights', 'locks_050', 'chains_050', 'load_060', 'from_060', 'tokens_060', 'ids_060',
  'load_070', 'from_070', 'way_back_070', 'duplicates_070']
foreach name : earlier + last_release
  test(name == 'upgrade' ? name : 'upgrade_' + name, python, args: ['-B', files(name + '.py'), clogd], depends: [clog, libclog],
    suite: ['upgrade', 'slow'] + (name in last_release ? ['last_release'] : []), timeout: 3600)
endforeach
