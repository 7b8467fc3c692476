"""The checker of keys accepts exactly the linearizable histories."""

import collections
import itertools
import random
import unittest

from keys_check import ANY, NONE, SOME, Checker, Operation


def get(start, end, value, version=None, outcome="ok", key="k"):
    return Operation("", "", key, "get", ANY, start, end, outcome, value, version)


def put(start, end, value, version=None, condition=ANY, outcome="ok", key="k"):
    return Operation("", "", key, "put", condition, start, end, outcome, value, version)


def remove(start, end, version=None, condition=ANY, outcome="ok"):
    return Operation("", "", "k", "remove", condition, start, end, outcome, None, version)


def complaints(*operations):
    checker = Checker(operations)
    checker.check()
    return set(checker.complaints)


A, B = put(0, 1, "a", 0), put(2, 3, "b", 1)
LEGAL = {
    "reads during a put see either value": [A, put(2, 9, "b", 1), get(3, 4, "a", 0), get(5, 6, "b", 1)],
    "one of two creators wins": [put(0, 3, "a", 0, NONE), put(1, 2, "b", None, NONE, "mismatch")],
    "a version is learnt from a read": [put(0, 1, "a"), get(2, 3, "a", 7), put(4, 5, "b", None, 7)],
    "an unknown put happens much later": [put(0, 1, "a", outcome="unknown"), B, get(4, 5, "b", 1), get(6, 7, "a", 2)],
    "an unknown put never happens": [A, put(2, 3, "b", outcome="unknown"), get(4, 5, "a", 0)],
    "an unread put fails a condition": [A, put(2, 3, "b", outcome="unknown"), put(4, 5, "c", None, 0, "mismatch")],
    "an unknown removal happens later": [remove(0, 1, outcome="unknown"), B, get(4, 5, "b", 1), get(6, 7, None)],
    "a failed read says nothing": [A, get(2, 3, None, outcome="unknown"), get(4, 5, None, outcome="refused")],
    "keys are independent": [A, put(2, 3, "b", 1, NONE, key="other"), get(4, 5, "a", 0)],
}
ILLEGAL = {
    "a stale read": [A, B, get(4, 5, "a", 0)],
    "a read goes back during a put": [A, put(2, 9, "b", 1), get(3, 4, "b", 1), get(5, 6, "a", 0)],
    "a lost value": [A, get(2, 3, None)],
    "a revived value": [A, remove(2, 3), get(4, 5, None), get(6, 7, "a", 0)],
    "a value that nobody put": [get(0, 1, "garbled", 0)],
    "another key's value": [A, get(2, 3, "a", 0, key="other")],
    "a read from the future": [get(0, 1, "a"), put(2, 3, "a", outcome="unknown")],
    "a refused put happens": [put(0, 1, "a", outcome="refused"), get(2, 3, "a", 0)],
    "a mismatch happens": [A, put(2, 3, "b", None, NONE, "mismatch"), get(4, 5, "b", 1)],
    "two win a compare-and-set": [A, put(2, 5, "b", 1, 0), put(3, 4, "c", 2, 0)],
    "two create a key": [put(0, 3, "a", 0, NONE), put(1, 2, "b", 1, NONE)],
    "two remove one value": [A, remove(2, 5, None, SOME), remove(3, 4, None, SOME)],
    "a removal ignores its version": [A, B, remove(4, 5, 2, 0)],
    "a mismatch without a cause": [A, put(2, 3, "b", None, 0, "mismatch")],
    "an unknown put ignores its condition": [A, B, put(4, 5, "c", None, 0, "unknown"), get(6, 7, "c", 2)],
    "an unknown removal ignores its condition": [A, B, remove(4, 5, None, 0, "unknown"), get(6, 7, None)],
    "an unknown removal happens early": [A, get(2, 3, None), remove(4, 5, outcome="unknown")],
    "an unknown removal happens twice": [A, remove(2, 3, outcome="unknown"), get(4, 5, None), put(6, 7, "b", 2),
                                         get(8, 9, None)],
    "the lower version wins": [put(0, 3, "a", 0), put(1, 2, "b", 1), get(4, 5, "a", 0)],
}


def is_legal(order):
    """The specification, for what draw gives."""
    value = None
    for i, one in enumerate(order):
        holds = {ANY: True, NONE: value is None, SOME: value is not None, 0: value == "0"}[one.condition]
        if any(later.end < one.start and later.outcome != "unknown" for later in order[i:]):
            return False
        if one.action == "get" and one.value != value or holds == (one.outcome == "mismatch"):
            return False
        if one.action != "get" and holds:
            value = one.value
    return True


def is_linearizable(history):
    """Tries every order of the known operations and any of the unknown ones."""
    choices = [((one,), ()) if one.outcome == "unknown" else ((one,),) for one in history]
    return any(is_legal(order) for chosen in itertools.product(*choices)
               for order in itertools.permutations(sum(chosen, ())))


def draw(dice, number):
    """Any operation after a put of "0", which has the only version that anybody knows."""
    start = dice.randrange(2, 12) + number / 10
    times = start, start + dice.randrange(4)
    rest = dice.choice((ANY, NONE, SOME, 0)), dice.choice(("ok", "mismatch", "unknown", "unknown"))
    return dice.choice((get(*times, dice.choice((None, None, "0", "1", "2"))), put(*times, str(number), None, *rest),
                        remove(*times, None, *rest)))


class Histories(unittest.TestCase):
    def test_legal_ones_pass(self):
        for name, history in LEGAL.items():
            self.assertEqual(complaints(*history), set(), name)

    def test_illegal_ones_are_found(self):
        for name, history in ILLEGAL.items():
            self.assertEqual(complaints(*history), {"illegal"}, name)

    def test_a_value_and_its_version_belong_together(self):
        self.assertEqual(complaints(A, get(2, 3, "a", 5)), {"version"})
        self.assertEqual(complaints(A, put(0, 1, "b", 0, key="other")), {"version"})

    def test_versions_rise_across_keys(self):
        self.assertEqual(complaints(put(0, 1, "a", 5), put(2, 3, "b", 4, key="other")), {"order"})

    def test_the_search_agrees_with_trying_every_order(self):
        dice, verdicts = random.Random(1), collections.Counter()
        for _ in range(500):
            history = [put(0, 1, "0", 0), *(draw(dice, number) for number in range(1, 5))]
            verdict = is_linearizable(history)
            self.assertEqual(not complaints(*history), verdict, history)
            verdicts[verdict] += 1
        self.assertGreater(min(verdicts[True], verdicts[False]), 50)


if __name__ == "__main__":
    unittest.main()
