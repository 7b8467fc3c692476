"""Programs that replace the access list and the retention: the new text comes into force as a whole, and the old one
until then, whatever the program does on the way."""

import errno
import os
import subprocess
import tempfile

import search_path  # noqa: F401
import member
import users
from caller_setting import KNOWS_NAMES
from users import OTHER, STRANGER

OLD = b"# nobody\n"
NEW = f"# ops\np, user:{STRANGER}, log, consume\n".encode()
# Where {new} is the file with the new list and {acl} the list. The file is on another filesystem, as the mount is one.
WAYS = (
    "cp {new} {acl}", "cp -p {new} {acl}", "cp -a {new} {acl}", "cp --remove-destination {new} {acl}", "mv {new} {acl}",
    "install {new} {acl}", "install -m 640 {new} {acl}",
    "tar -cC $(dirname {new}) policy | tar -xC mnt --transform s/policy/acl/",
    "cat {new} > {acl}", "tee {acl} < {new} > /dev/null", "dd if={new} of={acl} bs=7 status=none",
    "while IFS= read -r line; do echo \"$line\"; done < {new} > {acl}", "printf '%s\\n' \"$(cat {new})\" > {acl}",
    "{{ head -n 1 {new}; tail -n 1 {new}; }} > {acl}",
    "/usr/bin/python3 -c 'import shutil; shutil.copy(\"{new}\", \"{acl}\")'",
    "/usr/bin/python3 -c 'import shutil; shutil.move(\"{new}\", \"{acl}\")'")
# Programs that the mount does not know. They remove the list first, or after a failed copy.
UNKNOWN_WAYS = (
    "cp /usr/bin/mv gnumv; ./gnumv {new} {acl}", "cp /usr/bin/install ginstall; ./ginstall {new} {acl}",
    "rm -rf repo; git init -q repo; cp {new} repo/acl; git -C repo add acl;"
    "git --git-dir=repo/.git --work-tree=mnt checkout-index -f acl",
    "node -e 'fs.copyFileSync(\"{new}\", \"{acl}\")'",
    "chmod 600 {new}; node -e 'fs.copyFileSync(\"{new}\", \"{acl}\")'",
    "/usr/bin/python3 -c 'import os\nos.unlink(\"{acl}\")\n"
    "try:\n  with open(\"{acl}\", \"xb\") as file: file.write(open(\"{new}\", \"rb\").read())\n"
    "except OSError:\n  os.unlink(\"{acl}\")\n  raise'",
    "rm {acl} && cp {new} {acl}")
# Programs that make another file beside it, which they are refused.
REFUSED = ("sed -i s/nobody/anybody/ {acl}", "mv --backup=simple {new} {acl}", "ln -sf {new} {acl}")


class Replacing(member.MemberTest):
    """One member, whose mount is everybody's by its mode: without a list another user gets in."""

    starts = False

    def setUp(self):
        super().setUp()
        os.chmod(self.member.folder, 0o755)
        self.member.options = ("--allow-other", "--mode", "666")
        self.member.start()
        self.acl = self.member.path("acl")
        elsewhere = tempfile.TemporaryDirectory(prefix="clog-system.")
        self.addCleanup(elsewhere.cleanup)
        self.new = elsewhere.name + "/policy"

    def replace(self, way, status=0, text=NEW):
        """Replaces the old list by the new one."""
        users.write(self.acl, OLD)
        with open(self.new, "wb") as file:
            file.write(text)
        self.shell(way.format(new=self.new, acl="mnt/acl"), status=status)

    def test_programs_replace_the_list(self):
        for way in WAYS + UNKNOWN_WAYS:
            with self.subTest(way):
                self.replace(way)
                self.assertEqual(member.read(self.acl), NEW)

    def assert_closed(self):
        self.assertEqual(member.read(self.acl), OLD)
        self.assertEqual(OTHER.outcomes([(users.write, self.member.path("append"))]), [errno.EACCES])

    def test_a_replacement_that_fails_leaves_the_old_list_whatever_the_program_is_called(self):
        for way in WAYS[:8] + UNKNOWN_WAYS:
            with self.subTest(way):
                self.replace(f"! ({way}) 2> complaints", text=b"p, nonsense\n")
                self.assert_closed()

    def test_so_does_a_remover_that_creates_no_list(self):
        for creation in ("open(acl, 'x').close()", "os.symlink('other', acl)", "os.mkfifo(acl)",
                         "file = open(acl, 'xb', 0); file.write(b'p, *, *, *'); os.kill(os.getpid(), 9)"):
            with self.subTest(creation):
                users.write(self.acl, OLD)
                self.spawn(["/usr/bin/python3", "-c", f"import os; acl = 'mnt/acl'; os.unlink(acl); {creation}"],
                           stderr=subprocess.DEVNULL).wait()
                self.assert_closed()

    def test_the_removed_list_outlasts_a_hand_over(self):
        users.write(self.acl, OLD)
        os.unlink(self.acl)
        self.assertEqual(OTHER.outcomes([(users.write, self.member.path("append"))]), [0])
        self.member.hand_over()
        self.assertEqual(users.outcome(users.write, self.acl, b"p, nonsense\n", os.O_CREAT | os.O_EXCL), errno.EINVAL)
        self.member.hand_over()
        self.assertEqual(users.outcome(os.unlink, self.acl), errno.EPERM)
        self.assertIn(b"the old access list stays", member.read(self.member.path("status/errors")))
        self.assert_closed()
        os.unlink(self.acl)
        self.assertEqual(self.shell("cat mnt/acl"), b"")

    def test_a_list_that_was_removed_on_purpose_stays_away(self):
        users.write(self.acl, OLD)
        self.assertEqual(self.shell("rm mnt/acl; touch mnt/acl; chmod 600 mnt/acl; cat mnt/acl"), b"")
        self.replace("node -e 'fs.copyFileSync(\"{new}\", \"{acl}\"); fs.unlinkSync(\"{acl}\")'")
        self.assertEqual(member.read(self.acl), b"")

    def test_what_is_refused_leaves_the_list(self):
        for way in REFUSED:
            with self.subTest(way):
                self.replace(way, status=4 if way.startswith("sed") else 1)
                self.assertRegex(self.complaint, "not permitted|File exists")
                self.assertEqual(member.read(self.acl), OLD)

    def test_nobody_gets_in_while_the_list_is_replaced(self):
        """Appends by another user, whom neither list lets append, while it is replaced again and again."""
        self.replace(WAYS[0])
        writer = ("import os\n"
                  "print('begun', flush=True)\n"
                  "while True:\n"
                  "    try:\n"
                  "        os.open('mnt/append', os.O_WRONLY)\n"
                  "        print('in', flush=True)\n"
                  "    except PermissionError:\n"
                  "        pass\n")
        child = self.spawn(["setpriv", f"--reuid={STRANGER}", "--regid=65534", "--clear-groups",
                            "/usr/bin/python3", "-c", writer], stdout=subprocess.PIPE)
        self.assertEqual(child.stdout.readline(), b"begun\n")
        for _ in range(2):
            for way in WAYS[:8 if KNOWS_NAMES else 3]:  # the other five remove the list first
                self.replace(way)
        child.kill()
        self.assertEqual(child.stdout.read(), b"", "nobody got in")
        child.stdout.close()

    def test_rm_and_mv_to_another_place_remove_it(self):
        self.replace(WAYS[0])
        self.shell(f"mv mnt/acl {self.new}.old")
        self.assertEqual((member.read(self.acl), member.read(self.new + ".old")), (b"", NEW))
        self.replace(WAYS[0])
        self.shell("rm mnt/acl")
        self.assertEqual(member.read(self.acl), b"")
        self.assertEqual(OTHER.outcomes([(users.write, self.member.path("append"))]), [0])

    def test_the_mode_and_owner_are_nobodys_to_change(self):
        self.replace("install -m 666 {new} {acl}")
        self.assertEqual(os.stat(self.acl).st_mode & 0o777, 0o600)
        self.shell("chmod 666 mnt/acl")
        self.assertEqual(os.stat(self.acl).st_mode & 0o777, 0o600)
        self.assertEqual(users.outcome(os.chown, self.acl, STRANGER, -1), errno.EPERM)

    def test_programs_replace_the_retention(self):
        for way in ("printf 'bytes=10GiB\\nage=7d\\n' > {}", "{{ echo bytes=10GiB; echo age=7d; }} > {}",
                    "echo bytes=10GiB age=7d > new; cp -p new {}", "mv new {}",
                    "echo bytes=10GiB age=7d > new; install new {}",
                    "node -e 'fs.copyFileSync(\"new\", \"{}\")'"):
            with self.subTest(way):
                users.write(self.member.path("log/retention"), b"all\n")
                fails = not KNOWS_NAMES and ("mv new" in way or "install" in way)  # to remove the file first
                self.shell(way.format("mnt/log/retention"), status=int(fails))
                self.assertEqual(member.read(self.member.path("log/retention")),
                                 b"all\n" if fails else b"bytes=10GiB age=7d\n")


if __name__ == "__main__":
    member.main()
