"""A machine that boots a real systemd, on a private network.

Its /usr is an overlay of this machine's, with clog added as the package installs it. The rest starts nearly empty,
so none of this machine's services run there. Each boot runs one script, and ends in a power cut.

A Container is booted by systemd-nspawn. systemd has no automounts in a container, so for those, and for Linux 6.1,
there is an Emulated machine, which QEMU boots with Debian's kernel."""

import ctypes
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests/system/lib"), str(ROOT / "tests/docs")]
from wait import stretched, until  # noqa: E402

BUILD = pathlib.Path(os.environ.get("CLOG_BUILD", ROOT / "build")).resolve()
MOUNT = os.environ.get("CLOG_TEST_MOUNT")  # another mount(8), in the bin/ of a folder that has all it needs
CGROUPS = pathlib.Path("/sys/fs/cgroup")
FOLDERS = {"bindir": "/usr/bin", "libexecdir": "/usr/libexec", "manual": "/usr/share/doc/clog"}

# A script stops at its first command that fails. `await COMMAND...` repeats one until it succeeds.
PROLOGUE = r"""
set -eEu -o pipefail
trap 'echo "failed: $BASH_COMMAND"' ERR
trap 'status=$?; [ $status = 0 ] || journalctl -b -n 60 -o short-monotonic; echo $status > /status; sync' EXIT
await() { local end=$((SECONDS + patience_s)); until "$@"; do [ $SECONDS -lt $end ] || { echo "in vain: $*"; return 1; }
  sleep 0.2; done; }
same() { [ "$1" = "$2" ] || { echo "'$1' is not '$2'"; return 1; }; }
fails() { ! "$@"; }
property() { systemctl show --value -p "$2" "$1"; }
is() { [ "$(property "$1" ActiveState)" = "$2" ]; }
logged() { [ "$(journalctl -b -q -o cat -u "$1" | grep -c -- "$2")" -ge "${3:-1}" ]; }
renewed() { is "$1" active && [ "$(property "$1" InvocationID)" != "$2" ]; }
kept() { same "$(property "$1" Job)$(property "$1" InvocationID)" "$2"; }
mounted() { grep -q " $1 fuse.clog " /proc/self/mounts; }
"""
# A member without a mount that no boot starts: the servers come back when a script says so.
SERVER = """
cd /root
clog cluster init n1 > /dev/null
cp n1/*.pem /etc/clog/
sed '/^mount:/d; /^allow.other:/d' n1/clogd.yaml > /etc/clog/clogd.yaml
clog cert client ca app --out /etc/clog/client > /dev/null
chown -R clog /etc/clog/client /etc/clog/*.pem
printf 'CLOG_SERVER=n1:8400\\nCLOG_TLS=/etc/clog/client\\n' > /etc/clog/mount-mnt-clog.conf
"""
FILES = {
    "etc/machine-id": "c109c109c109c109c109c109c109c109\n",
    "etc/hosts": "127.0.0.1 localhost n1 n2 n3\n",
    "etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files\n",
    "etc/fstab": "",
    "etc/systemd/system.conf": "[Manager]\nDefaultEnvironment=CLOG_TEST_SEGMENT_MIB=8\n",
    "etc/systemd/system/script.service":
        "[Service]\nExecStart=/bin/bash /script\nStandardOutput=truncate:/output\nEnvironment=HOME=/root\n",
}
MASKED = ("getty.target", "console-getty.service", "timers.target", "systemd-logind.service", "ldconfig.service",
          "systemd-firstboot.service", "systemd-udevd.service", "systemd-udev-trigger.service",
          "systemd-journal-catalog-update.service", "systemd-binfmt.service", "systemd-hwdb-update.service")


def run(*command, **more):
    return subprocess.run(command, check=True, timeout=600, stdout=subprocess.PIPE, text=True, **more).stdout


def set_apart():
    """Gives this process mounts of its own, with the /run and the unified control groups that systemd-nspawn needs."""
    clone_newns = 0x20000
    if ctypes.CDLL(None, use_errno=True).unshare(clone_newns) != 0:
        raise OSError(ctypes.get_errno(), "the tests need root, for a mount namespace of their own")
    run("mount", "--make-rprivate", "/")
    os.makedirs("/run/systemd/nspawn", exist_ok=True)
    run("mount", "-t", "tmpfs", "none", "/run/systemd/nspawn")
    if not (CGROUPS / "cgroup.procs").exists():
        run("mount", "-t", "cgroup2", "none", CGROUPS)


class Machine(unittest.TestCase):
    seconds = 150  # for a boot and its script; a fifth of it for each thing that the script awaits

    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="clog-boot."))
        self.addCleanup(os.rmdir, self.folder)
        run("mount", "-t", "tmpfs", "-o", "mode=755", "none", self.folder)
        self.addCleanup(run, "umount", "--recursive", "--lazy", self.folder)
        self.root = self.folder / "root"
        for name in ("upper", "work", *(f"root/{name}" for name in "usr etc root var mnt proc sys dev run".split())):
            (self.folder / name).mkdir(parents=True)
        run("mount", "-t", "overlay", "-o", f"lowerdir=/usr,upperdir={self.folder}/upper,workdir={self.folder}/work",
            "none", self.root / "usr")
        run("mount", "-t", "tmpfs", "-o", "mode=755", "none", self.root / "usr/local")
        self.make_system()
        self.install()

    def write(self, path, text, mode=0o644):
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")
        file.chmod(mode)

    def make_system(self):
        for name in ("bin", "sbin", "lib", "lib64"):
            (self.root / name).symlink_to("usr/" + name)
        run("cp", "-a", "/etc/alternatives", "/etc/os-release", "/etc/ld.so.cache", self.root / "etc")
        for path, text in FILES.items():
            self.write(path, text)
        units = self.root / "etc/systemd/system"
        for name in MASKED:
            (units / name).symlink_to("/dev/null")
        (units / "multi-user.target.wants").mkdir()
        (units / "multi-user.target.wants/script.service").symlink_to("../script.service")
        (units / "multi-user.target.wants/remote-fs.target").symlink_to("/lib/systemd/system/remote-fs.target")
        # Images of Debian have this file, so that packages leave services alone. Only the overlay loses it.
        (self.root / "usr/sbin/policy-rc.d").unlink(missing_ok=True)
        if MOUNT:
            shutil.copytree(pathlib.Path(MOUNT).parents[1], self.root / "opt/mount", symlinks=True)
            (self.root / "usr/bin/mount").unlink()
            (self.root / "usr/bin/mount").symlink_to("/opt/mount/bin/mount")

    def install(self):
        for name in ("clog", "clogd"):
            shutil.copy(BUILD / "cmd" / name, self.root / "usr/bin")
        source = ROOT / "deploy/systemd"
        shutil.copy(source / "mount.fuse.clog", self.root / "usr/sbin")
        self.write("usr/libexec/clog/clog-users", (source / "clog-users").read_text(encoding="utf-8"), 0o755)
        for name in ("clogd.service", "clog-mount@.service", "clog-mount-settings@.service", "clog-history.service",
                     "clog-history.timer"):
            unit = (source / f"{name}.in").read_text(encoding="utf-8")
            self.write(f"usr/lib/systemd/system/{name}", re.sub(r"@(\w+)@", lambda key: FOLDERS[key[1]], unit))
        for name in ("after-clog.conf", "clogd.yaml", "history.conf", "mount.conf", "without-mount.conf"):
            self.write(f"usr/share/doc/clog/examples/{name}", (source / name).read_text(encoding="utf-8"))
        for name in ("sysusers", "tmpfiles"):
            shutil.copy(source / f"{name}.conf", self.root / f"usr/lib/{name}.d/clog.conf")
        run("systemd-sysusers", f"--root={self.root}", stderr=subprocess.DEVNULL)

    def boot(self, script):
        """Boots, runs a script of bash, and cuts the power. Fails if the script does."""
        status, console = self.root / "status", self.folder / "console"
        status.unlink(missing_ok=True)
        self.write("script", f"patience_s={stretched(self.seconds / 5):.0f}{PROLOGUE}{script}")
        self.write("output", "")

        def told():
            return (self.root / "output").read_text(errors="replace") or console.read_text(errors="replace")[-8000:]

        with open(console, "wb") as output, self.power_on(stdin=subprocess.DEVNULL, stdout=output,
                                                          stderr=output) as process:
            try:
                until(lambda: process.poll() is not None or (status.exists() and status.read_text()), self.seconds,
                      told)
            finally:
                self.cut_power(process)
        self.assertTrue(status.exists() and status.read_text() == "0\n", told())


class Container(Machine):
    def setUp(self):
        super().setUp()
        own = pathlib.Path("/proc/self/cgroup").read_text(encoding="utf-8").rpartition("0::/")[2].strip()
        self.group = CGROUPS / own / self.folder.name
        os.mknod(self.folder / "fuse", 0o020000, os.stat("/dev/fuse").st_rdev)
        os.chmod(self.folder / "fuse", 0o666)  # as udev makes it

    def power_on(self, **streams):
        self.group.mkdir()
        return subprocess.Popen(
            ["sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', self.group, "systemd-nspawn", "--quiet", "--boot",
             "--register=no", "--keep-unit", "--private-network", "--link-journal=no", "--resolv-conf=off",
             "--timezone=off", "--console=read-only", f"--machine=clog-{os.getpid()}", f"--directory={self.root}",
             f"--bind={self.folder}/fuse:/dev/fuse", "systemd.unit=multi-user.target"], **streams)

    def cut_power(self, process):
        (self.group / "cgroup.kill").write_text("1")
        process.wait(60)
        until(lambda: "populated 0" in (self.group / "cgroup.events").read_text(), 60, "all its processes have ended")
        for group, _, _ in os.walk(self.group, topdown=False):
            os.rmdir(group)


class Emulated(Machine):
    seconds = 900
    INIT = """#!/busybox sh
for module in /*.ko*; do /busybox insmod $module; done
/busybox mkdir /new
/busybox mount -t 9p -o trans=virtio,version=9p2000.L,msize=524288,cache=loose root /new
exec /busybox switch_root /new /lib/systemd/systemd
"""

    def power_on(self, **streams):
        if os.uname().machine != "x86_64":
            self.skipTest("only x86-64 is emulated")
        kept = pathlib.Path(run(ROOT / "dev/kernel", "--fetch", "6.1").strip())
        first = shutil.copytree(kept / "first", self.root / "first", dirs_exist_ok=True)
        (first / "init").write_text(self.INIT)
        (first / "init").chmod(0o755)
        run("sh", "-c", "ls | ./busybox cpio -o -H newc > ../initrd", cwd=first)
        return subprocess.Popen(
            ["qemu-system-x86_64", "-accel", "tcg", "-cpu", "max", "-m", "1024", "-nodefaults", "-no-reboot",
             "-display", "none", "-serial", "stdio", "-kernel", kept / "vmlinuz", "-initrd", self.root / "initrd",
             "-append", "console=ttyS0 quiet rw panic=-1 mitigations=off systemd.unit=multi-user.target "
             "systemd.getty_auto=no",
             "-virtfs", f"local,path={self.root},mount_tag=root,security_model=passthrough,multidevs=remap"], **streams)

    def cut_power(self, process):
        process.send_signal(signal.SIGKILL)
