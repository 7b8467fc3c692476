"""A model of one folder keys/ and its open files, by docs/reference/keys.md. random_keys.py compares a mount with it.

A public method of Model is a step. It returns the call's result or raises Fails, and adds to `records` what the log
must get. It raises LeftOut, before it changes anything, if the step is impossible or the manual leaves its result open.

A slot is a descriptor; process(slot) has it. These processes are no shells, and have no name that the mount knows.
The model also leaves out what depends on time: outages, waits for a lock, and new locks after a restart.
"""

import errno
import zlib

SLOTS = 4  # of each process
VALUE_MAX = 1044480
ANY, NONE = "any", "none"  # conditions besides versions. NONE is also the version of a key that does not exist
KILLED = -1  # in place of an errno


def process(slot):
    return slot // SLOTS


def digest(value):
    """A short form of a value, for comparisons and messages."""
    return value.decode("latin-1") if len(value) <= 60 else f"{len(value)} bytes, crc {zlib.crc32(value):08x}"


class LeftOut(Exception):
    pass


class Fails(Exception):
    """The call fails with this errno. If it is not certain, the call may succeed instead, with the same effect."""

    def __init__(self, number, certain=True):
        super().__init__()
        self.results = [errno.errorcode[number]] + ([] if certain else ["ok"])
        self.number = number


def need(condition):
    if not condition:
        raise LeftOut


def refuse(condition, number):
    if condition:
        raise Fails(number)


class Inode:
    """A name and a content. Each open has its own, except that the opens of a temporary file share one."""

    def __init__(self, key, condition, content):
        self.key, self.condition, self.content = key, condition, bytearray(content)
        self.spoiled = False  # a temporary file that lacks a write
        self.in_doubt = False  # a write may have come just before its file failed


class File:
    """What an open(2) makes, and dup(2) shares."""

    def __init__(self, owner, inode, mode, version):
        self.owner, self.inode, self.version = owner, inode, version
        self.reads, self.writes = mode[0] in "rc" or "+" in mode, mode[0] in "wax" or "+" in mode
        self.at_end = mode[0] == "a"
        self.shared = False
        self.base = None  # if its commits append: the bytes of its content that they leave out
        self.expected = ANY  # the condition of its next commit
        self.asked = False  # its program has asked for that condition
        self.dirty = self.written = self.unlinked = self.lost = False
        self.outdated = False  # it has appended to another writer's value
        self.error = 0
        self.lock = None  # a key and a mode
        self.claim = None  # the key that its O_EXCL holds


class Model:
    def __init__(self, drop, sees_files, outlives_crash):
        """drop: the log is not compacted. sees_files: clogd may look at its callers' descriptors."""
        self.drop, self.sees_files, self.outlives_crash = drop, sees_files, outlives_crash
        self.records = [("first", b"so that the log can be at its cap")]  # a key, and a value or None
        self.versions = {}
        self.slots = {}
        self.temporary = {}
        self.capped = False
        self.has_locked = self.in_grace = False
        self.met = []  # rare situations that no result shows

    # The log

    def version(self, key):
        return NONE if self.drop else self.versions.get(key, NONE)

    def value(self, key):
        return b"" if self.version(key) == NONE else self.records[self.versions[key]][1]

    def _store(self, key, value, condition=ANY):
        refuse(condition not in (ANY, self.version(key)), errno.EEXIST)
        refuse(value and len(value) > VALUE_MAX, errno.EMSGSIZE)
        refuse(self.capped and (value or self.drop), errno.EDQUOT)
        self.versions[key] = NONE if value is None else len(self.records)
        self.records.append((key, None if value is None else bytes(value)))
        return self.versions[key]

    # Names

    def name(self, text):
        """A key and a condition. A slot stands for the name of its file, @now for the key's present version, and @0
        for one that it never has."""
        if isinstance(text, int):
            inode = self._file(text).inode
            return inode.key, inode.condition
        key, _, condition = text.partition("@")
        need(not (self.drop and condition) and (self.drop or not key.endswith(".tmp")))
        return key, {"": ANY, "none": NONE, "now": self.version(key), "0": 0}[condition]

    def _files(self):
        return list(dict.fromkeys(self.slots.values()))

    def _file(self, slot):
        need(slot in self.slots)
        return self.slots[slot]

    def _sharing(self, inode):
        return [file for file in self._files() if file.inode is inode and not file.lost]

    def _draft(self, owner, key, condition=ANY):
        """The file that a process writes under a name, or None. If it has several, the mount may take any."""
        files = [file for file in self._files() if file.owner == owner and not file.lost and
                 (file.inode.key, file.inode.condition) == (key, condition) and
                 (file.shared or (file.writes and not file.unlinked))]
        need(len(files) <= 1 or (key in self.temporary and condition == ANY))
        return next((file for file in files if file.writes and not file.unlinked), None)

    def _finds(self, owner, key, condition):
        """Whether a lookup finds a name. None for a hidden name, which its writer finds for some seconds."""
        if key in self.temporary or (condition == ANY and self.version(key) != NONE):
            return True
        draft = self._draft(owner, key, condition)
        if condition == ANY and not self.drop:
            return draft is not None and draft.dirty
        return True if draft else False if key.endswith(".tmp") else None

    # Opening

    def open(self, slot, text, mode):
        """mode: as for fopen(3), or c for O_CREAT alone."""
        need(slot not in self.slots)
        key, condition = self.name(text)
        found = self._finds(process(slot), key, condition)
        need(mode[0] in "wa" or mode == "c+" or (condition == ANY and found is not None))
        need(not self.drop or mode != "c")
        need(mode[0] != "x" or found or self.drop or self._is_claimed(key) or not self.in_grace)
        refuse(found and mode[0] == "x", errno.EEXIST)
        refuse(not found and mode[0] == "r", errno.ENOENT)
        if key.endswith(".tmp"):
            file = self._open_temporary(process(slot), key, mode)
        else:
            file = self._open_key(process(slot), key, condition, mode, found)
        self.slots[slot] = file

    def _open_temporary(self, owner, key, mode):
        is_new = key not in self.temporary
        file = File(owner, self.temporary.setdefault(key, Inode(key, ANY, b"")), mode, NONE)
        file.shared, file.dirty = True, is_new or mode[0] == "w"
        if mode[0] == "w":
            file.inode.content.clear()
            file.inode.spoiled = False
        return file

    def _open_key(self, owner, key, condition, mode, found):
        if mode == "c" and not found:
            self._store(key, b"")
        version = self.version(key)
        file = File(owner, Inode(key, condition, b"" if mode[0] in "wx" else self.value(key)), mode, version)
        refuse(version == NONE and not file.writes and not self._is_new_lock_file(key), errno.ENOENT)  # a draft
        refuse(condition not in (ANY, version), errno.EEXIST)
        if mode[0] == "x" and not self.drop:
            refuse(self._is_claimed(key), errno.EEXIST)
            file.claim, condition, self.has_locked = key, NONE, True
        file.asked = condition != ANY
        file.expected = version if mode[0] in "rc" and not file.asked and not self.drop else condition
        file.base = len(file.inode.content) if file.at_end else None
        file.dirty = file.writes and (mode[0] == "w" or version == NONE)
        return file

    def _is_new_lock_file(self, key):
        """flock(1) must be able to open it, so whoever finds it reads it as empty."""
        return not self.drop and any(file.inode.key == key and file.dirty and file.lock and not
                                     (file.written or file.unlinked or file.lost) for file in self._files())

    def _is_claimed(self, key):
        return any(file.claim == key for file in self._files())

    def dup(self, slot, to):
        need(to not in self.slots and process(to) == process(slot))
        self.slots[to] = self._file(slot)

    # Reading and writing

    def cat(self, owner, text):
        key, condition = self.name(text)
        need(condition == ANY and self._finds(owner, key, condition) is not None)
        if key in self.temporary:
            return digest(self.temporary[key].content)
        is_empty = self._finds(owner, key, condition) and self._is_new_lock_file(key)
        refuse(self.version(key) == NONE and not is_empty, errno.ENOENT)
        return digest(self.value(key))

    def read(self, slot):
        file = self._file(slot)
        need(file.reads and not file.inode.in_doubt)
        refuse(file.lost, errno.EIO)
        return digest(file.inode.content)

    def size(self, slot):
        file = self._file(slot)
        need(file.writes and not file.lost and not file.inode.in_doubt)
        return len(file.inode.content)

    def _fail(self, file, number):
        if not file.error:
            file.error, file.dirty, file.claim = number, False, None
            file.inode.spoiled = file.shared

    def _check(self, file):
        refuse(file.lost or file.error == KILLED, errno.EIO)
        refuse(file.error, file.error)

    def ftruncate(self, slot, size):
        file = self._file(slot)
        need(file.writes)
        if size > VALUE_MAX and not file.lost:
            self._fail(file, errno.EMSGSIZE)
        self._check(file)
        file.inode.content[:] = file.inode.content[:size].ljust(size, b"\0")
        file.dirty = True
        if file.base is not None and size < file.base:  # from now on it writes in place
            file.base = None
            if file.outdated:
                file.expected = 0
            elif file.expected == ANY and not self.drop:
                file.expected = file.version

    def write(self, slot, position, letter, size):
        file = self._file(slot)
        content = file.inode.content
        position = len(content) if file.at_end else position
        self.ftruncate(slot, max(len(content), position + size))
        content[position:position + size] = letter.encode() * size
        file.written = True

    def child(self, slot, letter, size, dies):
        """A child inherits the descriptor, writes at its start unless size is 0, and exits or is killed."""
        file = self._file(slot)
        need(file.writes)
        dies = dies and not file.lost
        try:
            if size:
                self.write(slot, 0, letter, size)
        finally:
            if dies and size and file.dirty:
                self._fail(file, KILLED)
            elif dies and not file.written:
                file.dirty = False

    def truncate(self, owner, text, size):
        key, condition = self.name(text)
        need(condition == ANY and not self.drop and (self.version(key) != NONE or not self._finds(owner, key, ANY)))
        refuse(self.version(key) == NONE, errno.ENOENT)
        self._store(key, self.value(key)[:size].ljust(size, b"\0"))

    # Committing

    def _commit(self, file):
        file.dirty = False
        key = file.inode.key
        if file.unlinked or self.temporary.get(key) is file.inode:
            return
        new, appends = file.inode.content[file.base or 0:], file.base is not None and not self.drop
        if file.base is not None:
            file.base = len(file.inode.content)
        # An open that has only created or truncated the key comes before any other change, which then stands.
        only_truncates = not (file.written or new or appends or file.asked or self.drop) and file.expected == ANY
        condition = file.version if only_truncates else file.expected
        file.claim = None
        file.outdated |= appends and not file.asked and file.version != self.version(key)
        try:
            file.version = self._store(key, self.value(key) + new if appends else new, condition)
            file.expected = ANY if file.expected == ANY else file.version
        except Fails as failure:
            only_opened = not (file.asked or new) and (only_truncates or condition == NONE)
            if failure.number != errno.EEXIST or not only_opened:
                self._fail(file, failure.number)

    def fsync(self, slot):
        file = self._file(slot)
        if file.lost:
            was_dirty, file.dirty = file.dirty, False
            return refuse(was_dirty, errno.EIO)
        if file.dirty:
            self._commit(file)
        return self._check(file)

    def close(self, slot):
        file = self._file(slot)
        del self.slots[slot]
        self._close(file)

    def _close(self, file):
        """Any close by the opener commits a file that was written. Others wait for the last one."""
        is_last, certain = file not in self.slots.values(), True
        if file.lost:
            return refuse(file.dirty, errno.EIO)
        if file.dirty and (file.written or (file.asked and not self.sees_files)):
            self._commit(file)
        elif file.dirty and is_last:
            self._commit(file)
            if not self.sees_files:
                return None  # after the close has returned
            # Likewise if another descriptor seems to be of the same file.
            certain = not any(other.owner == file.owner for other in self._files())
        if file.error not in (0, KILLED):
            raise Fails(file.error, certain)
        return None

    def overlap(self, slot, then, letter):
        """Closes a duplicate. During that commit, another thread writes and syncs or unlocks, or clogd hands over.
        Gives the results that each call may have."""
        file = self._file(slot)
        need(file.dirty and file.written and not file.lost and (then != "unlock" or file.lock))
        need(then != "write" or not self.capped or self._sharing(file.inode) == [file])
        results = [allowed(self._close, file)]
        if then == "write":  # it may come before the commit fails
            file.inode.in_doubt = bool(file.error)
            results += [allowed(self.write, slot, 0, letter, 2) + ["ok"] * bool(file.error), allowed(self.fsync, slot)]
        elif then == "unlock":
            results += [allowed(self.flock, slot, "un") + results[0]]
        else:
            self.hand_over()
        return results

    # Locks

    def flock(self, slot, mode):
        file = self._file(slot)
        need(not self.drop)
        wanted = (file.inode.key, mode)
        conflicts = any(other.lock and other.lock[0] == wanted[0] and "ex" in (mode, other.lock[1])
                        for other in self._files() if other is not file)
        need(mode == "un" or file.lost or conflicts or file.lock == wanted or not self.in_grace)
        if file.lock and file.dirty and file.written and not file.lost:
            self.met.append("unlock with changes")
            self._commit(file)
            file.lock = None if file.error and mode == "un" else file.lock
            self._check(file)
        refuse(file.lost and mode != "un", errno.EIO)
        file.lock = None
        if mode != "un":
            refuse(conflicts, errno.EAGAIN)
            file.lock, self.has_locked = wanted, True
            self._reload(file)

    def _reload(self, file):
        key = file.inode.key
        only_creates = (not (file.written or file.asked or file.inode.content) and file.version == NONE and
                        (file.base is not None or file.expected == NONE))
        if file.unlinked or file.error or file.inode.condition != ANY or self.version(key) == NONE:
            return
        if only_creates or not file.dirty:
            self.met += ["reload"] * (len(file.inode.content) != len(self.value(key)))
            file.inode.content[:], file.version, file.dirty = self.value(key), self.version(key), False
            file.base, file.outdated = None if file.base is None else len(file.inode.content), False
            file.expected = ANY if file.expected == ANY else file.version

    # Removing and renaming

    def _covers(self, draft):
        """Whether a new file was renamed over its present name, whose key must go when the file leaves it."""
        return draft is not None and draft.version == NONE and draft.asked and draft.expected == ANY and not self.drop

    def _remove(self, key):
        if self.version(key) != NONE:
            self._store(key, None)

    def unlink(self, owner, text):
        key, condition = self.name(text)
        found, draft = self._finds(owner, key, condition), self._draft(owner, key, condition)
        need(found is not None)
        refuse(not found, errno.ENOENT)
        if key in self.temporary:
            for file in self._sharing(self.temporary.pop(key)):
                file.unlinked = True
            return
        if condition != ANY:
            refuse(draft.expected != condition, errno.EPERM)  # it has stored a value
        elif draft is None or draft.version != NONE or self._covers(draft):
            refuse(self.drop, errno.EPERM)
            self._remove(key)
        if draft:
            draft.unlinked, draft.claim = True, None

    def rename(self, owner, text, to_text, replaces):
        (key, condition), (to, to_condition) = self.name(text), self.name(to_text)
        found, taken = self._finds(owner, key, condition), self._finds(owner, to, to_condition)
        need(key != to and found is not None and (replaces or taken is not None) and not to.endswith(".tmp"))
        draft = None if key in self.temporary else self._draft(owner, key, condition)
        displaced = self._draft(owner, to)
        refuse(not found, errno.ENOENT)
        refuse(taken and not replaces, errno.EEXIST)
        refuse(condition != ANY, errno.EINVAL)
        expected = NONE if to_condition == ANY and not replaces else to_condition
        inode = self.temporary.get(key) or (draft and draft.inode)
        if key in self.temporary or (draft and draft.dirty and draft.version == NONE):
            refuse(inode.spoiled, errno.EIO)
            if self._covers(draft):
                self._remove(key)
            if not any(file.dirty for file in self._sharing(inode)):
                self._store(to, inode.content)
                self.met.append("temporary file stored")
            self.temporary.pop(key, None)
        else:
            refuse(self.drop, errno.EPERM)
            outdated = draft and draft.base is None and draft.expected not in (ANY, self.version(key))
            expected = self._move(key, to, expected)
            expected = draft.expected if outdated else expected
        if displaced:
            displaced.unlinked, displaced.claim = True, None
        if inode:
            self._follow(inode, to, to_condition, expected)

    def _move(self, key, to, condition):
        refuse(self.version(key) == NONE, errno.ENOENT)  # the lookup has found a draft
        version = self._store(to, self.value(key), condition)
        self._store(key, None)
        return version

    def _follow(self, inode, to, condition, expected):
        """The renamer's own open file gets the new name."""
        inode.key, inode.condition = to, condition
        for file in self._sharing(inode):
            file.expected, file.asked, file.claim = expected, True, None
            file.base = None if file.version == NONE else file.base

    # Disturbances

    def put(self, key, letter, size):
        """These three come by HTTP."""
        need(not self.drop)
        self._store(key, letter.encode() * size)

    def delete(self, key):
        need(self.version(key) != NONE)
        self._store(key, None)

    def move(self, key, to):
        need(self.version(key) != NONE and key != to)
        self._move(key, to, ANY)

    def cap(self, capped):
        need(capped != self.capped)
        self.capped = capped

    def kill(self, owner):
        files = [file for file in self._files() if file.owner == owner]
        need(files)
        for file in files:
            if file.dirty and not file.lost:
                self._fail(file, KILLED)
        self.slots = {slot: file for slot, file in self.slots.items() if file.owner != owner}

    def hand_over(self):
        """New locks are left out afterwards, since the next leader may make them wait for a whole lease."""
        need(self.slots)
        self.in_grace = self.has_locked

    def crash(self):
        """Gives the result of an fsync of each open file, if the mount has ended."""
        self.hand_over()
        self.temporary.clear()
        for file in self._files():
            file.lost, file.claim = True, None
        if self.outlives_crash:
            return None
        results = [["ENOTCONN"]] * len(self.slots)
        self.slots.clear()
        return results


def allowed(step, *arguments):
    """Takes a step of the model, and gives the results that its call may have."""
    try:
        result = step(*arguments)
        return ["ok" if result is None else result]
    except Fails as failure:
        return failure.results
