"""Programs in a drop folder, each with a log of its own. tests/ext4/ has those in the keys/ of a compacted log."""

import os

from cases import KEYS, Case, code
from keys_folder import Keys


def drops(program, script, use=None):
    """A script that makes one record of the file `text`."""
    def run(place):
        keys = Keys(place.mount, place.token).create(compact=False)
        os.symlink(keys.folder, place.folder + "/keys")
        place.shell(script)
        found = keys.news()
        assert found == [("text", b"".join(place.lines))], [(key, value and value[:40]) for key, value in found]
        assert keys.names() == [], keys.names()
    Case(program, use or code(script), KEYS, run, True, "one record, with the key `text`")


drops("cp", "cp text keys/")
drops("install", "install text keys/")
drops("mv", "cat text > keys/text.tmp; mv keys/text.tmp keys/text")
drops("python3", """python3 -c 'import shutil; shutil.copy2("text", "keys")'""", '`shutil.copy2("text", "keys")`')
drops("rsync", "rsync -a text keys/")
