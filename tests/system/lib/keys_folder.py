"""A log's folder keys/ in a mount, as tests look at it."""

import os

from member import read
from users import write


class Keys:
    """The keys of one log at one mount."""

    def __init__(self, mount, log):
        self.log = f"{mount}/{log}"
        self.folder = self.log + "/keys"
        self.seen = 0

    def create(self, compact=True):
        os.mkdir(self.log)
        if compact:
            write(self.log + "/compact", b"1")
        return self

    def path(self, name):
        return f"{self.folder}/{name}"

    def put(self, name, value, mode="wb"):
        with open(self.path(name), mode) as file:
            file.write(value)

    def get(self, name):
        return read(self.path(name))

    def version(self, name):
        return int(os.getxattr(self.path(name), "user.clog.offset"))

    def names(self):
        return os.listdir(self.folder)

    def news(self):
        """The records since the last call, each as its key and its value, or None for a tombstone."""
        self.names()  # waits for commits that follow their close
        begin, self.seen = self.seen, int(read(self.log + "/next"))
        paths = [f"{self.log}/records/{offset}" for offset in range(begin, self.seen)]
        return [(os.getxattr(path, "user.clog.key").decode(errors="replace"),
                 None if "user.clog.null" in os.listxattr(path) else read(path)) for path in paths]
