"""An old copy that is put back over a data folder is noticed; restarts, crashes and changes of owner are not taken for
one. tests/cluster/data/test_birth.c has the cases that need time to pass."""

import os

import search_path  # noqa: F401
from member import MemberTest, main
from wait import until

COPIES = {
    "cp -a": "cp -a old/. data/",
    "cp -r": "cp -r old/. data/",
    "busybox cp": "busybox cp -a old/. data/ 2>/dev/null || :",  # it cannot replace the link
    "tar": "tar -C old -c . | tar -C data -x",
    "rsync": "rsync -a --delete old/ data/",
    "rsync in place": "rsync -a --inplace old/ data/",
    "the log alone": "cp -a old/log/. data/log/",
    "rsync, then chown": "rsync -a old/ data/ && chown -R $(stat -c %u:%g data) data",
}
HARMLESS = {
    "nothing": ":",
    "chown": "chown -R 1234:1234 data && chown -R {owner} data",
    "chown to the same owner": "chown -R {owner} data",
    "chmod": "chmod -R g+r data",
    "reading": "tar -c data | cat >/dev/null",
}


class PutBack(MemberTest):
    def in_folder(self, script):
        owner = os.stat(self.member.data)
        self.shell(f"cd {self.member.folder} && " + script.format(owner=f"{owner.st_uid}:{owner.st_gid}"))

    def append(self):
        with open(self.member.path("append"), "ab", buffering=0) as file:
            file.write(b"x")

    def is_noticed(self):
        """Starts the member, and tells whether it takes its folder for a copy."""
        before = len(self.member.told())
        self.member.launch()
        until(lambda: "event=started" in self.member.told()[before:], what="it has started")
        return "event=probation " in self.member.told()[before:]

    def test_each_way_of_copying_over_the_folder_is_noticed(self):
        for name, script in COPIES.items():
            with self.subTest(name):
                self.member.stop()
                self.member = self.new_member()
                self.member.start()
                self.append()
                # Taken while it runs, so that the vote is the same; and a while ago.
                until(lambda: os.path.exists(self.member.data + "/log/prepared.store"), what="no file is renamed")
                self.in_folder("cp -a data old && touch -d '1 minute ago' old/log/0*.store")
                self.append()
                self.member.kill()
                self.in_folder(script)
                self.assertTrue(self.is_noticed())

    def test_a_copy_from_a_version_without_these_notes_is_noticed(self):
        self.member.stop()
        self.in_folder("cp -a data old && rm old/stamps old/witness")
        self.member.start()
        self.member.stop()
        self.in_folder("cp -a old/. data/")
        self.assertTrue(self.is_noticed())

    def test_what_is_no_copy_costs_nothing(self):
        for name, script in HARMLESS.items():
            for end in (self.member.stop, self.member.kill):
                with self.subTest(name, end=end.__name__):
                    self.append()
                    end()
                    self.in_folder(script)
                    self.assertFalse(self.is_noticed())
                    self.member.stop()
                    self.assertFalse(self.is_noticed())
                    until(self.member.leads)


if __name__ == "__main__":
    main()
