"""With pages of 16 and 64 KiB a write is one record or an error, as it is with pages of 4 KiB."""

import errno
import os
import struct

import search_path  # noqa: F401
import member
from kernel import Buffer
from users import outcome

RECORD_MAX = 1_044_480


class Paged(member.Member):
    """A member that is told a false size of pages."""

    def __init__(self, page_size):
        super().__init__()
        self.page_size = page_size

    def command(self):
        library = os.path.join(os.path.dirname(os.environ["CLOGD"]), "../tests/system/libpage_size.so")
        return ["env", f"LD_PRELOAD={self.install(library)}", f"FALSE_PAGE_SIZE={self.page_size}",
                "ASAN_OPTIONS=verify_asan_link_order=0:" + os.environ.get("ASAN_OPTIONS", ""), *super().command()]


class PagesOf16KiB(member.MemberTest):
    page_size = 16 << 10

    def new_member(self, name="one", *options):
        self.members.append(Paged(self.page_size))
        return self.members[-1]

    def open(self):
        file = os.open(self.member.path("append"), os.O_WRONLY)
        self.addCleanup(os.close, file)
        return file

    def write(self, file):
        """Writes that take all 256 pages of a request. Gives the records."""
        pieces = [Buffer(b"%d," % number).view for number in range(256)]
        unaligned = Buffer(b"u" * (2 << 20)).view[100:]
        self.assertEqual(os.writev(file, pieces), sum(map(len, pieces)))
        self.assertEqual(os.write(file, unaligned[:RECORD_MAX]), RECORD_MAX)
        self.assertEqual(outcome(os.write, file, unaligned[:RECORD_MAX + 1]), errno.EMSGSIZE)
        self.assertEqual(outcome(os.write, file, unaligned), errno.EMSGSIZE)
        return [b"".join(pieces), b"u" * RECORD_MAX]

    def test_a_write_is_one_record_before_and_after_a_handover(self):
        self.assertTrue(b"libpage_size.so" in member.read(f"/proc/{self.member.process.pid}/maps"), "it is preloaded")
        file = self.open()
        records = self.write(file)
        self.member.hand_over()
        self.assert_log(records + self.write(file))

    def test_a_mount_that_was_made_with_too_few_pages_is_replaced(self):
        """The kept answer to the kernel is made to look as libfuse alone would have given it."""
        folder = f"/proc/{self.member.process.pid}/fd/"
        kept = next(folder + fd for fd in os.listdir(folder) if "memfd:clog " in os.path.realpath(folder + fd))
        with open(kept, "r+b", buffering=0) as file:
            max_write_to_max_pages = struct.pack("=IIH", 1 << 20, 1, 256)
            file.seek(file.read(1024).index(max_write_to_max_pages) + 8)
            file.write(struct.pack("=H", (1 << 20) // self.page_size))
        self.member.hand_over()
        self.assert_told(self.member, "event=mount_not_continued", 1)
        self.assert_log(self.write(self.open()))


class PagesOf64KiB(PagesOf16KiB):
    page_size = 64 << 10


if __name__ == "__main__":
    member.main()
