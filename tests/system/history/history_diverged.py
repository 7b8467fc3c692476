"""A member was started from an old copy, so the cluster and the history have other records at the same offsets."""

import glob
import os
import signal
import time

import search_path  # noqa: F401
import member
from history_case import HistoryTest, lines
from searching import PIPES

OTHER = "the history of 'orders' has other records than the cluster below offset .* --life .*"
APART = "cannot read record {} of the log 'orders': .*zst does not continue the records before it; .*"


class Diverged(HistoryTest):
    """The copy has the records 0 to 14. The history goes on to 29 with records that the cluster has lost."""

    def setUp(self):
        super().setUp()
        self.put(0, 15)
        self.restart("cp -a --sparse=always data copy")
        self.put(15, 30)
        self.save()
        self.restart("cp -a copy/. data")
        self.since_ns = time.time_ns()

    def restart(self, meanwhile):
        self.assertEqual(self.member.stop(), 0)
        self.shell(meanwhile)
        self.member.start()

    def read(self, words, warns=OTHER):
        return self.say(f"read {words} --history old", status=1, warns=warns)

    def test_no_form_prints_a_record_of_the_file_in_which_they_part(self):
        self.put(115, 140)
        for words in "orders 0..", "orders 0.. -f", "--merge * 0..", "orders 0..17", "orders --until 0s":
            self.assertEqual(self.read(words), lines(0, 10), words)
        for words in ("orders 22", f"orders --since {self.since_ns}", f"--merge * --since {self.since_ns}",
                      f"orders --since {self.since_ns} --written"):
            self.assertEqual(self.read(words), b"", words)
        life, = os.listdir(self.old + "/orders")
        self.assertIn(f"--history none, and the history's with --life {life}\n", self.complaint)
        self.assertEqual(self.say(f"read orders 0.. --history old --life {life}"), lines(0, 30))
        self.assertEqual(self.say("read orders 0.. --history none"), lines(0, 15) + lines(115, 140))
        self.assertEqual(self.say("read orders 30.. --history old"), lines(130, 140))

    def test_a_history_that_is_longer_than_the_log(self):
        self.put(115, 117)
        self.assertEqual(self.read("orders 0.."), lines(0, 10))

    def test_one_record_that_both_have_is_enough_for_a_read_and_a_save(self):
        self.put(115, 140)
        self.say("trim orders 29")
        self.assertEqual(self.read("orders 20.."), b"")
        self.save(status=1, warns="cannot save 'orders': old/orders/.*zst has other records than the cluster; .*")
        self.assertEqual((self.reader(), len(self.files())), (29, 3))

    def test_where_they_only_touch_their_positions_must_match(self):
        self.put(115, 160, size=50)
        self.say("trim orders 30")
        self.assertEqual(self.read("orders 20.."), b"")
        self.save("orders --now")
        self.say("trim orders 60")
        life, = os.listdir(self.old + "/orders")
        for words in "orders 0..", f"orders 0.. --life {life}":
            self.assertEqual(self.read(words, APART.format(30)), lines(0, 30))

    def test_files_that_overlap_must_agree(self):
        self.put(115, 135)
        self.say("trim orders 25")
        self.shell("mv old older; mkdir old")
        self.span = 1 << 20
        self.save("orders --now")
        self.say("trim orders 35")
        os.rename(self.files()[0], "{}/{}".format(*glob.glob(self.old + "er/orders/*/*"),
                                                  os.path.basename(self.files()[0])))
        self.shell("rm -r old; mv older old")
        self.assertEqual(self.read("orders 0..", APART.format(30)), lines(0, 30))

    def overtake_a_follow_at(self, end):
        self.put(115, 100 + end)
        self.shell("mkdir clog; echo history: ../old > clog/config.yaml")
        self.variables = {"XDG_CONFIG_HOME": self.member.folder}
        follow = self.begin("read", "orders", "15..", "-f", **PIPES)
        self.assertEqual(follow.stdout.read(100 * (end - 15)), lines(115, 100 + end))
        follow.send_signal(signal.SIGSTOP)
        self.put(100 + end, 140)
        self.say("trim orders 35")
        follow.send_signal(signal.SIGCONT)
        output, complaint = follow.communicate(timeout=60)
        self.assertEqual((output, follow.returncode), (b"", 1))
        self.assertRegex(complaint.decode(), APART.format(end))

    def test_a_follow_does_not_turn_to_the_middle_of_such_a_file(self):
        self.overtake_a_follow_at(22)

    def test_nor_to_its_beginning(self):
        self.overtake_a_follow_at(20)


if __name__ == "__main__":
    member.main()
