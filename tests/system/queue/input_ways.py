"""A handler for job_input.py, which uses its stdin in the ways that its arguments name.

    input_ways.py RECORD_FILE STEP...

The steps run in order, but one that ends in & runs in a thread of its own. It prints `wrong` if some input
was wrong, else `failed` if a call has failed, else `right`."""

import errno
import mmap
import os
import subprocess
import sys
import threading


class Handler:
    def __init__(self, record):
        self.record, self.wrong, self.errors = record, [], []

    def run(self, steps):
        threads = []
        for step in steps:
            if step.endswith("&"):
                threads.append(threading.Thread(target=self.step, args=(step[:-1],)))
                threads[-1].start()
            else:
                self.step(step)
        for thread in threads:
            thread.join()
        return "wrong" if self.wrong else "failed" if self.errors else "right"

    def step(self, name):
        try:
            if getattr(self, name)() is False:
                self.wrong.append(name)
        except OSError as error:
            self.errors.append(error.errno)

    # ---- Ways to say `working` ----

    def write(self):
        os.write(0, b"working\n")

    def append(self, mode="ab"):
        with open("/dev/stdin", mode, buffering=0) as file:
            file.write(b"working\n")

    def truncate(self):
        self.append("wb")

    def touch(self):
        os.utime(0)

    def touch_program(self):
        subprocess.run(["touch", "/dev/stdin"], check=True)

    # ---- Ways to get the input ----

    def read(self):
        return b"".join(iter(lambda: os.read(0, 1000), b"")) == self.record

    def send(self):
        with open(os.memfd_create("copy"), "r+b", 0) as target:
            while os.sendfile(target.fileno(), 0, None, 1 << 16):
                pass
            return os.pread(target.fileno(), 1 << 21, 0) == self.record

    def peek(self):
        return os.pread(0, 4, 0) == self.record[:4]

    def pread(self):
        return os.pread(0, 50, 200) == self.record[200:250]

    def told(self):
        """Goes back to the second line, by the position that the kernel has given."""
        os.read(0, 2)
        position = os.lseek(0, 0, os.SEEK_CUR)
        return self.again(position) == self.record[2:]

    def counted(self):
        """Goes back to byte 10. After `write`, its requests are those of `told`."""
        os.read(0, 2)
        return self.again(10) == self.record[10:]

    def again(self, position):
        self.read()
        os.lseek(0, position, os.SEEK_SET)
        return os.read(0, len(self.record))

    def stat(self):
        return os.fstat(0).st_size == len(self.record)

    def end(self):
        size = os.lseek(0, 0, os.SEEK_END)
        os.lseek(0, 0, os.SEEK_SET)
        return size == len(self.record)

    def overrun(self):
        os.lseek(0, len(self.record) + 8, os.SEEK_SET)

    def map(self, fd=0, sharing=mmap.MAP_PRIVATE):
        with mmap.mmap(fd, 0, sharing, mmap.PROT_READ) as view, open(os.memfd_create("copy"), "r+b", 0) as target:
            if os.pwrite(target.fileno(), view, 0) < len(view):  # a fault gives an error here, and no SIGBUS
                raise OSError(errno.EFAULT, "cannot read the mapping")
            return target.read() == self.record

    def reopen(self):
        with open("/dev/stdin", "rb") as file:
            return file.read() == self.record

    def reopen_around_word(self):
        with open("/dev/stdin", "rb", buffering=0) as file:
            first = file.read(100)
            self.run(["append&"])
            return first + file.read() == self.record

    def reopen_map(self):
        with open("/dev/stdin", "rb") as file:
            return self.map(file.fileno(), mmap.MAP_SHARED)

    def cat(self):
        return subprocess.check_output(["cat", "/dev/stdin"]) == self.record


if __name__ == "__main__":
    with open(sys.argv[1], "rb") as source:
        print(Handler(source.read()).run(sys.argv[2:]))
