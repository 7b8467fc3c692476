"""A machine to install clog on: a copy-on-write view of this one, with a network and processes of its own."""

import os
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "docs"))

from pages import ROOT, blocks  # noqa: E402

BOOT = """
mount -t tmpfs scratch "$PWD"; cd "$PWD"; mkdir changes work root
mount -t overlay root -o lowerdir=/,upperdir=changes,workdir=work root
for folder in dev run mnt tmp; do mount -t tmpfs $folder root/$folder; done
cp -a /dev/null /dev/zero /dev/urandom /dev/fuse root/dev; chmod 666 root/dev/fuse
mount -t proc proc root/proc
ip link set lo up
echo ready; exec cat
"""
# Whatever this machine has of clog goes, and so do its ready-made answers to dpkg's questions.
RESET = """
dpkg --purge clog 2> /dev/null
rm -rf /etc/clog /var/{lib,spool}/clog /usr/local/bin/clog* /usr/local/share/doc/clog /etc/dpkg/dpkg.cfg.d/*
rm -f /var/lib/man-db/auto-update
echo 'APT::Install-Recommends "false"; Dpkg::Use-Pty "false"; #clear DPkg::Options;' > /etc/apt/apt.conf.d/zz-test
printf '#!/bin/sh\\nMACHINES=/run exec /usr/bin/python3 /tmp/systemctl.py "$@"\\n' > /usr/local/sbin/systemctl
chmod 755 /usr/local/sbin/systemctl
"""
ENVIRONMENT = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root"}


class Scratch:
    """It lasts as long as a test. Scripts begin in /tmp, and systemctl is that of tests/docs."""

    def __init__(self, test):
        folder = test.enterContext(tempfile.TemporaryDirectory(prefix="clog-scratch."))
        self.holder = test.enterContext(subprocess.Popen(
            ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "sh", "-ec", BOOT],
            cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        test.assertEqual(self.holder.stdout.readline(), b"ready\n", "the scratch machine cannot be set up")
        self.root = folder + "/root"
        self.put(ROOT + "/tests/docs/systemctl.py")
        self.shell(RESET)

    def path(self, name):
        """Where this process finds a file of that machine."""
        return f"/proc/{self.holder.pid}/root{self.root}{name}"

    def put(self, file):
        shutil.copy(file, self.path("/tmp"))

    def shell(self, script):
        """What a script prints there, without any input. It has to succeed."""
        spaces = f"/proc/{self.holder.pid}/ns"
        with tempfile.TemporaryFile() as out:  # no pipe: members keep it open
            done = subprocess.run(["nsenter", f"--mount={spaces}/mnt", f"--net={spaces}/net",
                                   f"--pid={spaces}/pid_for_children", "chroot", self.root,
                                   "bash", "-ec", "cd /tmp\n" + script], env=ENVIRONMENT, stdin=subprocess.DEVNULL,
                                  stdout=out, stderr=out, timeout=1800, check=False)
            out.seek(0)
            said = out.read().decode(errors="replace")
        if done.returncode != 0:
            raise AssertionError(f"{script}\nended with {done.returncode}: {said}")
        return said

    def start_service(self, unit):
        """Starts an installed clogd.service, and waits until its member takes appends."""
        self.shell(f"""ln -sf {unit} /etc/systemd/system/
            systemctl start clogd || {{ cat /run/*/units/clogd/journal; false; }}
            {recipe("docs/operate/upgrading.md", "One member at a time", "until ")}""")


def recipe(page, heading, having=""):
    """The one block of commands under a heading that has these words."""
    block, = [block for _, block in blocks(page, heading) if having in block]
    return block
