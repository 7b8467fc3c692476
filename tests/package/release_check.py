"""dev/soak release resumes, with scripts in the place of the programs that it calls."""

import unittest

from gate import Scripts

FIRST, GUEST, LATER = "test --suite variants", "test --kernel 6.1 --suite linux-6.1", "test --suite package"


class Resuming(Scripts):
    def setUp(self):
        super().setUp()
        for name in "test", "sim", "libraft", "released":
            self.fake("dev/" + name, f'[ "{name} $*" != "$AT" ] || eval "$THEN"; echo 2 passed, 0 failed')
        for name in "dev/deps", "dev/kernel", "bin/meson", "bin/ninja":
            self.fake(name, "")
        (self.folder / ".gitignore").write_text("/build*\n/calls\n")
        self.run_there("sh", "-ec", "git init; git add .; git -c user.name=a -c user.email=a@b commit -m all")

    def soak(self, *variables, what="release"):
        """Gives its status and its steps."""
        done, calls = self.run_there("setsid", "--wait", "env", *variables, "dev/soak", what)
        self.said = done.stdout
        return done.returncode, {call for call in calls if call.startswith(("test --", "sim", "libraft", "released"))}

    def test_only_a_step_that_has_not_passed_runs_again(self):
        for seed, (step, end) in enumerate(((GUEST, "exit 1"), (LATER, "echo 1 passed, 0 failed; exit 1"))):
            status, steps = self.soak(f"CLOG_SEED={seed}", "AT=" + step, "THEN=" + end)
            self.assertEqual((status, self.said.count("\nFAILED ")), (1, 1))
            self.assertGreater(steps, {GUEST, LATER, f"libraft 1000 {seed}"})
            self.assertEqual(self.soak(f"CLOG_SEED={seed}"), (0, {step}))
            self.assertTrue(self.said.endswith(f"\n{2 * len(steps) + 2} passed, 0 failed\n"), self.said)

    def test_each_commit_has_seeds_of_its_own(self):
        def lives():
            return self.soak("-u", "CLOG_SEED", what="sim")[1]
        first = lives()
        self.assertEqual((len(first), lives()), (3, first))
        self.run_there("git", "-c", "user.name=a", "-c", "user.email=a@b", "commit", "--allow-empty", "-m", "next")
        self.assertEqual(lives() & first, set())

    def test_it_goes_on_where_it_was_interrupted(self):
        status, first = self.soak("AT=" + GUEST, "THEN=kill -INT 0")
        self.assertEqual((status, LATER in first), (130, False))
        status, second = self.soak("AT=" + LATER, "THEN=kill -TERM 0")
        self.assertNotEqual(status, 0)
        self.assertIn(GUEST, second)
        status, third = self.soak()
        self.assertEqual((status, (first | second) & third), (0, {LATER}))

    def test_a_pass_holds_only_for_the_same_files(self):
        for name in "dev/run", "new", "new":
            self.assertIn(FIRST, self.soak(what="thorough")[1])
            with open(self.folder / name, "a", encoding="ascii") as file:
                file.write("\n")
            self.assertIn(FIRST, self.soak("AT=" + FIRST, "THEN=kill -TERM 0")[1])

    def test_a_step_during_which_files_changed_does_not_count(self):
        self.soak("AT=" + LATER, "THEN=touch new", what="packages")
        (self.folder / "new").unlink()
        self.assertIn(LATER, self.soak()[1])

    def test_a_named_stage_always_runs_and_its_last_result_counts(self):
        self.soak(what="packages")
        self.assertNotIn(LATER, self.soak()[1])
        self.assertEqual(self.soak("AT=" + LATER, "THEN=exit 1", what="packages"), (1, {LATER}))
        self.assertEqual(self.soak(), (0, {LATER}))


if __name__ == "__main__":
    unittest.main(verbosity=2)
