"""The checker of mixed.py finds each broken promise, made from a good run by one change; and its dice and pairs."""

import unittest

import features
from features import AGE_S, ALL, BYTES_SIZE
from mixed_check import Checker
from test_keys_check import get, put, remove

AGED = AGE_S * 10**9 + 10
LOST, COUNTED = ("handled", 11, 0), ("drained", 30, 3, 1)


def complaints(names="", more=(), less=(), operations=()):
    """In the good run a key is set twice and removed. The second job is a dead letter, and the others are done."""
    events = [("sent", 1, 0, 100, "ok"), ("sent", 3, 2, 100, "ok"), ("taken", 10, 0, "a", 9), LOST,
              ("taken", 12, 1, "b", 9), ("dead", 13, 1, "b", 100), ("taken", 14, 2, None, 9), ("handled", 15, 2),
              ("done", 16, 2), ("shipped", 17, 0, "a"), ("shipped", 18, 0, "b"), ("consumed", 19, 0, "a"),
              ("consumed", 19, 1, "b"), ("consumed", 19, 2, None), ("drained", 30, 3, 0),
              ("compared", 31, "left_behind", "a refusal", {"level": 2}, {"level": 2}), *more]
    for event in less:
        events.remove(event)
    checker = Checker(names.split(), events, [put(0, 1, "a", 0), put(2, 3, "b", 1), remove(4, 5, 2), *operations])
    assert bool(checker.check()) == bool(checker.complaints)
    return " ".join(sorted(checker.complaints))


def dropping(names, when, *more):
    """The first job is dropped by that time, and counted."""
    return complaints(names, [COUNTED, ("first", when, 1), *more], [LOST, ("drained", 30, 3, 0)])


class Promises(unittest.TestCase):
    def test_a_good_run(self):
        self.assertEqual((complaints(), complaints(" ".join(ALL))), ("", ""))

    def test_only_a_limit_drops_a_job_and_never_under_keep(self):
        for names, when, *more in (("age", AGED), ("bytes", 9, ("sent", 8, 7, BYTES_SIZE, "ok")), ("compact cap", 9),
                                   ("compact", 9, ("full", 8, 7))):
            self.assertEqual(dropping(names, when, *more), "")
            self.assertEqual(dropping(f"{names} keep", when, *more), "job_lost")
        self.assertEqual(dropping("compact passes", AGED), "job_lost")
        self.assertEqual(dropping("cap", AGED, ("full", 8, 7)), "job_lost")

    def test_a_limit_that_was_not_reached_excuses_nothing(self):
        for names, *more in (("age",), ("bytes",), ("bytes", ("sent", 8, 7, BYTES_SIZE, "refused")),
                             ("bytes", ("sent", 11, 10, BYTES_SIZE, "ok")), ("compact", ("full", 11, 10)),
                             ("compact", ("full", -1, -2))):
            self.assertEqual(dropping(names, 9, *more), "job_lost")

    def test_dropped_jobs_are_counted(self):
        self.assertEqual(complaints("age", [("first", AGED, 1)], [LOST]), "miscounted")
        self.assertEqual(complaints("age", [("done", 12, 0), COUNTED]), "miscounted")

    def test_a_job_ends_once(self):
        for event in (("taken", 18, 2, None, 17), ("dead", 18, 1, "b", 100), ("dead", 18, 2, None, 0)):
            self.assertEqual(complaints("", [event]), "repeated")

    def test_a_redrive_may_change_a_version_but_no_value(self):
        self.assertEqual(complaints("compact redrive", operations=[get(20, 21, "b", 3)]), "key_changed")
        renewed = [put(6, 7, "c", 3), get(8, 9, "c", 4)]
        self.assertEqual(complaints("compact redrive", operations=renewed), "")
        self.assertEqual(complaints("compact", operations=renewed), "key_changed")

    def test_a_value_expires_only_if_the_user_says_so_in_its_time_and_for_good(self):
        gone, back = get(AGED, AGED + 1, None), get(AGED + 2, AGED + 3, "c", 3)
        for names, reads, found in (("expire_keys age", [gone], ""), ("age", [gone], "key_changed"),
                                    ("expire_keys", [gone], "key_changed"),
                                    ("expire_keys age", [get(8, 9, None)], "key_changed"),
                                    ("expire_keys age", [gone, back], "key_changed")):
            self.assertEqual(complaints(f"compact {names}", operations=[put(6, 7, "c", 3), *reads]), found)

    def test_a_shipper_of_whole_parts_sends_nothing_twice(self):
        again = ("shipped", 20, 1, "b")
        self.assertEqual(complaints("", [again]), "")
        self.assertEqual(complaints("whole_parts", [again]), "shipped_twice")
        self.assertEqual(complaints("whole_parts redrive", [again]), "")
        self.assertEqual(complaints("whole_parts redrive", [again, again]), "shipped_twice")

    def test_a_part_is_cut_only_for_room_and_with_a_warning(self):
        again, warned, full = ("shipped", 20, 1, "b"), ("part_cut", 40), ("full", 8, 7)
        for names, more, found in (("cap", [warned], ""), ("compact", [warned, full], ""), ("cap", [], "shipped_twice"),
                                   ("compact", [warned], "shipped_twice")):
            self.assertEqual(complaints(f"whole_parts {names}", [again, *more]), found)

    def test_a_refused_command_leaves_nothing_behind(self):
        changed = ("compared", 32, "left_behind", "a refusal", {"readers": {}}, {"readers": {"new": {}}})
        self.assertEqual(complaints("", [changed]), "left_behind")
        for outcome, found in (("refused", "left_behind"), ("unknown", "")):
            self.assertEqual(complaints("", [("taken", 20, 3, "c", 19)], [], [put(6, 7, "c", outcome=outcome)]), found)

    def test_all_users_see_the_same_records(self):
        self.assertEqual(complaints("", [("consumed", 20, 1, "a")]), "wrong_record")

    def test_a_group_misses_only_what_is_replaced_or_dropped(self):
        old, last, trim = [("consumed", 19, 0, "a")], [("consumed", 19, 2, None)], [("first", AGED, 3)]
        self.assertEqual(complaints("group", trim, old), "group_missed")
        self.assertEqual(complaints("group compact", trim, old), "")
        self.assertEqual(complaints("group age", trim, last), "")
        self.assertEqual(complaints("group age compact", trim, last), "group_missed")

    def test_a_run_must_come_to_its_end(self):
        self.assertEqual(complaints(less=[("drained", 30, 3, 0)]), "stuck")
        self.assertEqual(complaints("", [("failed", 40, "surprise", "an error")]), "surprise")


class Features(unittest.TestCase):
    def test_options_change_only_the_features_that_they_name(self):
        for seed in range(20):
            self.assertEqual(features.roll(seed, 0, ["cap"], ["keep"]), features.roll(seed, 0) - {"keep"} | {"cap"})

    def test_a_cover_has_each_feature_with_and_without_each_other(self):
        logs = features.cover(1)
        for one in ALL:
            having = [log for log in logs if one in features.effective(log)]
            self.assertEqual(set().union(*map(features.effective, having)), set(ALL))
            self.assertEqual(set.intersection(*having), {one, features.NEEDS.get(one, one), *features.OF_CLUSTER})

    def test_a_feature_that_was_not_used_meets_nothing(self):
        self.assertEqual(features.pairs(set(ALL), {"cap", "age"}), {("age", "with", "cap")})

    def test_a_failure_shrinks_to_what_it_needs(self):
        for needed in ([], ["cap"], ["compact", "dead_letter", "redrive"], list(ALL)):
            self.assertEqual(features.shrink(list(ALL), set(needed).issubset), needed)


if __name__ == "__main__":
    unittest.main()
