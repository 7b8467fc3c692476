"""flock(2) in a mount that goes between 0.4.0, which leaves it to the kernel, and this version.

    flock.py build/cmd/clogd
"""

import errno
import os

import from_040
import versions  # before the next one: it puts tests/system on the path
from locker import EX, NB, Locker
from versions import NEW, OLD


class Mounts(from_040.From040):
    def change(self, version, event):
        times = self.member.told().count(event)
        self.member.put(version)
        self.member.hand_over()
        self.assert_told(self.member, event, times + 1)

    def lockers(self):
        return [Locker(self, self.member.path("log/next"), os.O_RDONLY) for _ in range(2)]

    def test_a_mount_of_0_4_0_keeps_the_locks_of_the_kernel_and_can_go_back(self):
        self.start(OLD)
        holder, other = self.lockers()
        self.assertEqual(holder.flock(EX), 0)
        for version in NEW, OLD:
            self.change(version, "event=mount_continued")
            self.assertEqual(other.flock(EX | NB), errno.EWOULDBLOCK)
        self.assertEqual(self.member.told().count("event=mount_without_flock"), 1)

    def test_a_new_mount_can_go_back_until_its_first_flock(self):
        self.start(NEW)
        holder, other = self.lockers()
        listing = Locker(self, self.member.path("log/locks"), os.O_RDONLY)
        self.change(OLD, "event=mount_continued")
        self.assertEqual((holder.flock(EX), listing.call("os.read(fd, 1)")), (errno.ENOSYS, errno.ESTALE))
        self.change(NEW, "event=mount_continued")
        self.assertEqual((holder.flock(EX), other.flock(EX | NB)), (0, errno.EWOULDBLOCK))
        other.wait(EX)
        self.change(OLD, "event=mount_not_continued")
        self.assertIn(other.outcome(), (errno.ECONNABORTED, errno.ENOTCONN))
        holder, other = self.lockers()
        self.assertEqual((holder.flock(EX), other.flock(EX | NB)), (0, errno.EWOULDBLOCK))
        self.assertNotIn("event=mount_without_flock", self.member.told())


if __name__ == "__main__":
    versions.main("0.4.0")
