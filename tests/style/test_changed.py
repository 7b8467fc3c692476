"""dev/test changed chooses the right tests, and its table fits the tree.

    test_changed.py build
"""

import importlib.machinery
import pathlib
import subprocess
import sys
import tempfile
import types
import unittest
import unittest.mock

ROOT = pathlib.Path(__file__).resolve().parents[2]
changed = types.ModuleType("changed")
changed.__file__ = str(ROOT / "dev/changed")
importlib.machinery.SourceFileLoader("changed", changed.__file__).exec_module(changed)
TABLE = changed.load_table()
TESTS = changed.load_tests(pathlib.Path(sys.argv.pop(1)).resolve())
PRODUCT = ("base", "client", "cluster", "cmd", "fs", "log", "net", "proto", "service")


def chosen(*paths):
    return changed.choose(list(paths), TESTS, TABLE)


class Table(unittest.TestCase):
    def test_every_word_names_a_test(self):
        words = set().union(*(words for _, words in TABLE)) - changed.KEYWORDS
        self.assertEqual({word for word in words if not changed.named(word, TESTS)}, set())

    def test_every_pattern_matches_a_file(self):
        self.assertEqual([pattern for pattern, _ in TABLE if not any(ROOT.glob(pattern))], [])

    def test_every_folder_of_the_product_has_a_row(self):
        sources = {str(path.relative_to(ROOT)) for top in PRODUCT for path in (ROOT / top).rglob("*.[ch]")}
        self.assertEqual({path for path in sources if not changed.rows_of(path, TABLE)}, set())

    def test_every_system_test_is_needed_by_something(self):
        """Otherwise only the gate would tell that a change has broken it."""
        needed = set().union(*(changed.named(word, TESTS) for _, words in TABLE for word in words))
        self.assertEqual({test.name for test in changed.named("system/", TESTS) - needed}, set())


class Choice(unittest.TestCase):
    def assert_everything(self, path):
        choice = chosen(path)
        self.assertTrue(choice.released)
        self.assertLessEqual({test.name for test in TESTS if "slow" not in test.suites}, choice.names)
        self.assertLessEqual({"mount_jobs_unseen", "upgrade_under_load"}, choice.names)

    def test_an_unknown_path_selects_everything(self):
        for path in "novel.c", "novel/a.c", "cmd/novel/a.c", "fs/novel/a.c", "net/http/novel/a.c", "tests/novel/a.py":
            with self.subTest(path):
                self.assert_everything(path)

    def test_a_folder_selects_its_subject_and_the_last_release(self):
        choice = chosen("net/kafka/groups/coordinator.h")
        self.assertTrue(choice.released)
        self.assertLessEqual({"kafka_groups", "fuzz_kafka_roster", "tree"}, choice.names)
        self.assertEqual(choice.names & {"kafka_failover", "mount_keys", "sim", "upgrade_under_load"}, set())

    def test_paths_add_up(self):
        self.assertEqual(chosen("cmd/lock/guard.c", "net/rpc/rpc.h").names,
                         chosen("cmd/lock/guard.c").names | chosen("net/rpc/rpc.h").names)

    def test_the_mount_selects_the_variants_of_its_scripts(self):
        names = chosen("fs/keys/keys.h").names
        self.assertLessEqual({"mount_keys", "mount_keys_unseen", "random_keys_root"}, names)
        self.assertNotIn("mount_queue_root", names)
        self.assertNotIn("mount_keys_unseen", chosen("cluster/keys/pass.c").names)

    def test_a_script_selects_itself_and_those_that_import_it(self):
        choice = chosen("tests/system/backup/backup.py")
        self.assertLessEqual({"backup", "clog_report"}, choice.names)
        self.assertNotIn("log_frame", choice.names)
        self.assertFalse(choice.released)
        self.assertIn("kafka_failover", chosen("tests/system/kafka/kafka_failover.py").names)

    def test_a_fixture_selects_the_tests_above_it(self):
        self.assertIn("log_frame", chosen("tests/log/fixture/any.c").names)
        self.assertIn("fuzz_log_frame", chosen("tests/fuzz/corpus/fuzz_log_frame/new").names)


class Paths(unittest.TestCase):
    def test_commits_since_the_base_count_and_so_does_uncommitted_work(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(unittest.mock.patch.object(changed, "ROOT", folder))

        def shell(script):
            subprocess.run(["sh", "-ec", "save() { git add -A; git -c user.name=a -c user.email=a@b commit -qm a; }\n"
                            + script], cwd=folder, check=True)

        shell("git init -qb main; echo 1 > moved; touch edited; save; git checkout -qb work; mv moved 'a b'; save\n"
              "git checkout -q main; touch later; save; git checkout -q work; echo 2 > edited; touch new")
        self.assertEqual(changed.changed_paths(None), ["edited", "new"])
        self.assertEqual(changed.changed_paths("main"), ["a b", "edited", "moved", "new"])
        shell("git branch -qu main")
        self.assertEqual(changed.changed_paths(None), ["a b", "edited", "moved", "new"])
        shell("git checkout -q --detach")
        self.assertEqual(changed.changed_paths(None), ["edited", "new"])
        self.assertRaisesRegex(ValueError, "nowhere", changed.changed_paths, "nowhere")


if __name__ == "__main__":
    unittest.main()
