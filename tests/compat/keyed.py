"""Programs in the folder keys/. Each case has a log of its own, whose records must be exactly those that it names."""

import os

from cases import KEYS, Case, case, code, shell_of
from keys_folder import Keys
from wait import until
from watching import watches

OLD = b"colour=blue\n"
RED = b"colour=red\n"
VI = "vi -u NONE -N -es -c 'set writebackup swapfile' -c 'edit keys/a' -c 's/blue/red/' -c wq < /dev/null"
REPLACE = """python3 -c 'import os, tempfile
with tempfile.NamedTemporaryFile(dir="keys", delete=False) as file: file.write(open("text", "rb").read())
os.replace(file.name, "keys/a")'"""


def prepare(place, compact=True):
    """Makes the log and the link `keys`. A compacted one gets the key `a`."""
    keys = Keys(place.mount, place.token).create(compact)
    os.symlink(keys.folder, place.folder + "/keys")
    if compact:
        keys.put("a", OLD)
    keys.news()
    return keys


def makes(program, script, result, records, compact=True, use=None):
    """A script whose records are those that a function gives for the bytes of `text`."""
    def run(place):
        keys = prepare(place, compact)
        place.shell(script, shell_of(program))
        expected, found = records(b"".join(place.lines)), keys.news()
        assert found == expected, [(key, value and value[:40]) for key, value in found]
        names = {key for key, value in {"a": OLD, **dict(found)}.items() if value is not None} if compact else set()
        assert set(keys.names()) == names, keys.names()
    Case(program, use or code(script), KEYS, run, True, result)


def sets(program, script, key="a", use=None):
    makes(program, script, "one record", lambda text: [(key, text)], use=use)


def renames(program, script, value=None, use=None):
    """A script that writes a temporary file, whose name is its own affair, and renames it to `a`."""
    def run(place):
        keys = prepare(place)
        place.shell(script, shell_of(program))
        expected, found = value or b"".join(place.lines), keys.news()
        assert found == [(found[0][0], expected), ("a", expected), (found[0][0], None)], [key for key, _ in found]
        assert keys.names() == ["a"], keys.names()
    Case(program, use or code(script), KEYS, run, True, "the new value at once; the temporary file is a key until then")


def drops(program, script, use=None):
    makes(program, script, "in a drop folder: one record", lambda text: [("text", text)], False, use)


for shell in "bash", "dash", "busybox sh":
    sets(shell, 'printf "%s\\n" "$(cat text)" > keys/a')
    makes(shell, "echo more >> keys/a", "one record, with the old value first", lambda _: [("a", OLD + b"more\n")])
sets("cat", "cat text > keys/new", "new")
sets("cp", "cp text keys/a")
sets("cp", "cp -a text keys/", "text")
sets("cp", "cp text keys/a@$(getfattr --only-values -n user.clog.offset keys/a)")
sets("dd", "dd if=text of=keys/a status=none")
sets("install", "install -m 600 text keys/a")
sets("mv", "mv text keys/a")
renames("python3", REPLACE, use='`tempfile.NamedTemporaryFile(dir="keys")`, then `os.replace`')
renames("rsync", "rsync -a text keys/a")
sets("tar", "cp text a; tar -cf - a | tar -xf - -C keys/")
sets("tee", "tee keys/a < text")
renames("sed", "sed -i s/blue/red/ keys/a", RED)
makes("vi", VI, "one record; its swap and backup files make none", lambda _: [("a", RED)], use="`vi keys/a`")
makes("mv", "mv keys/a keys/b", "the new key and a tombstone", lambda _: [("b", OLD), ("a", None)])
makes("rm", "rm keys/a", "a tombstone", lambda _: [("a", None)])
makes("touch", "touch keys/a keys/new", "an empty value for a new key", lambda _: [("new", b"")])
makes("grep", "grep -rq blue keys/", "searches the current values", lambda _: [])
drops("cp", "cp text keys/")
drops("install", "install text keys/")
drops("mv", "cat text > keys/text.tmp; mv keys/text.tmp keys/text")
drops("python3", """python3 -c 'import shutil; shutil.copy2("text", "keys")'""", '`shutil.copy2("text", "keys")`')
drops("rsync", "rsync -a text keys/")


@case("inotifywait", "`inotifywait -m keys/`", KEYS, "CREATE, MODIFY, CLOSE_WRITE and DELETE, of changes at any member")
def inotifywait(place):
    prepare(place)
    other = next(one for one in place.test.members if one.mount != place.mount)
    keys, running = Keys(other.mount, place.token), place.start("inotifywait -m keys/")
    until(lambda: watches(running.child.pid) > 0, 60, "inotifywait watches")
    keys.put("b", RED)
    running.wait_for(b"CLOSE_WRITE,CLOSE b\n")
    os.unlink(keys.path("b"))
    running.wait_for(b"DELETE b\n")
    output = running.end()
    assert b"CREATE b\n" in output and b"MODIFY b\n" in output, output
