# dev/released runs this first. Without `depends`, meson would build everything for it.
test('released_judge', python, args: ['-B', files('test_judge.py')], depends: clogd, suite: 'package', timeout: 120)
