"""The setting in which a script runs. It decides how much a mount can learn about its callers.

    root      clogd and `clog mount` are root, and see their callers' descriptors and exit statuses
    unit      they have the user and the capabilities of the systemd unit (unit_user.py)
    unseen    as unit, and each is process 1 of a PID namespace, so every caller has pid 0 (pid_namespace.py)
    renamed   as unit, and the programs that the mount knows by name have other names (other_names.py)

CLOG_TEST_SETTING names it. Without that, the scripts below run as users run clog, and all others as root.

A test asserts what holds in its setting. shell_habits.py has a table of the differences that users notice most.

- Use by_setting for what differs. tests/system/meson.build lists the tests that run in a further setting, as the suite
  "variants", with names that end in _unit_user, _root, _unseen or _renamed. Others need not pass there.
- Add a new test of keys, locks or jobs to DEFAULTS here, and to `callers` in meson.build.
- Start a `clog mount` with RemoteMount, which applies the setting.
- Mark a test that needs root with root_only. If its script runs as the unit's user, list the test under `root` in
  meson.build, or nothing runs it.
"""

import os
import pathlib
import sys

import kernel

# The tests of keys, locks and jobs. meson.build has them in the suite `callers`.
DEFAULTS = dict.fromkeys("""
    callers mount_warnings replacing shell_habits ext4
    client_keys http_keys key_outages key_requests key_safety key_versions keys_closes mount_keys watched_keys
    key_freshness key_sizes random_keys
    clog_mount_locks grpc_locks lock mount_locks
    clog_exec due_times exec_input exec_later jobs_network jobs_outage mount_jobs mount_later mount_pending
    mount_queue mount_readers mount_settings mount_workers open_jobs redrive waiting_network
    """.split(), "unit") | {"unseen_callers": "unseen"}
NAMES = ("root", "unit", "unseen", "renamed")

NAME = os.environ.get("CLOG_TEST_SETTING") or DEFAULTS.get(pathlib.Path(sys.argv[0]).stem, "root")
if NAME not in NAMES:
    sys.exit(f"invalid CLOG_TEST_SETTING '{NAME}': expected one of {', '.join(NAMES)}")
ROOT, UNSEEN, RENAMED = NAME == "root", NAME == "unseen", NAME == "renamed"
SEES_FILES = ROOT and kernel.RELEASE >= (5, 14)  # the mount can tell which close is the last
KNOWS_NAMES = not (UNSEEN or RENAMED)  # the mount recognizes mv, rm, vim and so on


def by_setting(usual, **others):
    """What a test expects here: `usual`, unless a keyword names this setting."""
    assert set(others) <= set(NAMES), others
    return others.get(NAME, usual)


def seen_pid(pid):
    """The pid that the mount reports for a process of the test."""
    return 0 if UNSEEN else pid
