"""clog mount as a filesystem like others: in fstab, under a service manager, across SIGUSR2, and without its server.

The tests have a mount namespace of their own, with their own fstab, /run and /usr/local/bin."""

import ctypes
import errno
import os
import re
import select
import shutil
import signal
import socket
import subprocess
import threading
import unittest

import search_path  # noqa: F401
import cluster
import kernel
import unit_user
from effort import thorough
from handover import RESENDS
from keeper import ENDED, KeptMember
from member import MemberTest, main, mounts, read, root_only, soak
from wait import until

ADDRESS = "127.0.0.1:8404"
UNIT = unit_user.UNIT.with_name("clog-mount@.service.in")
HELPER = unit_user.UNIT.with_name("mount.fuse.clog")


def setUpModule():
    clone_newns = 0x20000
    if ctypes.CDLL(None, use_errno=True).unshare(clone_newns) != 0:
        raise OSError(ctypes.get_errno(), "the tests need a mount namespace of their own")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True, timeout=20)
    for folder in ("/run", "/usr/local/bin"):
        subprocess.run(["mount", "-n", "-t", "tmpfs", "none", folder], check=True, timeout=20)
    os.makedirs("/run/systemd/journal")
    os.symlink(cluster.clog(), "/usr/local/bin/clog")


class Served(MemberTest):
    """A member with gRPC, and a place for a clog mount."""

    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS)
        self.member.start()
        self.far = self.member.folder + "/far"


class Fstab(Served):
    def setUp(self):
        super().setUp()
        self.daemon = None
        self.journal = socket.socket(socket.AF_UNIX)
        self.addCleanup(self.journal.close)
        self.journal.bind("/run/systemd/journal/stdout")
        self.addCleanup(os.unlink, self.journal.getsockname())
        self.journal.listen()
        self.journal.settimeout(20)

    def fstab(self, options, source=ADDRESS):
        with open(self.member.folder + "/fstab", "w", encoding="utf-8") as file:
            file.write(f"{source} {self.far} fuse.clog {options} 0 0\n")

    def events(self):
        """What the next mount sends to the journal, as a file that ends with its process, which self.daemon is."""
        connection, _ = self.journal.accept()
        with connection:
            connection.settimeout(20)
            self.daemon = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED)  # its first field
            return self.enterContext(connection.makefile("rb"))

    def test_a_line_is_mounted_once_and_ends_with_umount(self):
        source = f"{ADDRESS},localhost:8404"
        self.fstab("_netdev,nofail,noatime,x-systemd.mount-timeout=30,allow_other,uid=1234,gid=56,mode=640", source)
        self.shell("mount -T fstab -a && echo one >> far/append && mount -T fstab -a")
        self.assertEqual(len(mounts(self.far)), 1)
        self.assertEqual(self.shell("findmnt -rno SOURCE,FSTYPE far; stat -c '%u:%g %a' far/log/append").decode(),
                         f"{source} fuse.clog\n1234:56 640\n")
        events = self.events()
        self.shell(f"mount -T fstab {self.far}", status=32)
        self.assertIn("already a mount point of", self.complaint)
        self.shell(f"mount -T fstab -o remount,ro {self.far}", status=32)
        self.assertIn("remounting is not supported", self.complaint)
        with open(self.far + "/append", "wb", buffering=0) as file:
            os.kill(self.daemon, signal.SIGUSR2)
            self.assertTrue(any(b"event=mount_continued" in line for line in events))
            file.write(b"two\n")
        self.assertEqual(os.stat(self.far + "/append").st_uid, 1234)
        self.shell("umount far")
        self.assertIn(b"event=unmounted", events.read())
        self.assertFalse(os.path.exists(self.far))
        self.assert_log([b"one\n", b"two\n"])

    def test_the_owner_is_found_where_mount_drops_it(self):
        os.unlink("/usr/local/bin/clog")
        self.addCleanup(os.symlink, cluster.clog(), "/usr/local/bin/clog")
        self.addCleanup(os.unlink, "/usr/local/bin/clog")
        with open("/usr/local/bin/clog", "w", encoding="utf-8") as file:  # as util-linux 2.39 and later do
            file.write(f'#!/bin/sh\nexec {cluster.clog()} "$1" "$2" -o "$(echo "$4" | sed "s/,owner=[^,]*//g")"\n')
        os.chmod(file.name, 0o755)
        self.fstab("allow_other,owner=1234:56")
        self.shell(f"mkdir tables; (echo {ADDRESS} /other fuse.clog noauto,owner=7:7; cat fstab) > tables/a.fstab")
        for words, owner in (("-T fstab -a", "1234:56"), (f"--fstab=tables {self.far} -o gid=9", "1234:9"),
                             (f"-T fstab {self.far} -o owner=12:34", "12:34"),
                             (f"-T fstab -t fuse.clog {ADDRESS} far", "0:0"),
                             (f"{ADDRESS} far -t fuse.clog -o allow_other,owner=5:6", "5:6")):
            self.assertEqual(self.shell(f"mount {words} && stat -c %u:%g far/log/stream && umount far").decode(),
                             owner + "\n", words)
            self.events().read()

    def test_drop_privileges_gives_a_mount_that_keeps_others_out(self):
        os.mkdir(self.far)
        os.chmod(self.member.folder, 0o755)
        nobody = "setpriv --reuid 65534 --regid 65534 --clear-groups"
        for mount in (f"mount -t fuse.clog {ADDRESS}", f"{HELPER} {ADDRESS}"):
            self.shell(f"{mount} {self.far} -o drop_privileges,allow_other,mode=644")
            events = self.events()
            self.assertIn(b"CapPrm:\t0000000000000000", read(f"/proc/{self.daemon}/status"))
            with open(self.far + "/append", "wb", buffering=0) as file:
                os.kill(self.daemon, signal.SIGUSR2)
                self.assertTrue(any(f"event=mount_continued folder={self.far}".encode() in line for line in events))
                file.write(b"one\n")
            self.assertEqual(self.shell(f"{nobody} cat far/records/0"), b"one\n")
            for change in ("echo two >> far/append", "echo 1 > far/log/first", "mkdir far/orders"):
                self.shell(f"{nobody} bash -c '{change}'", status=1)
                self.assertIn("Permission denied", self.complaint)
            self.shell("umount far")
            self.assertIn(b"event=unmounted", events.read())
        self.shell(f"{HELPER} {ADDRESS} {self.far} -o drop_privileges,tls=/nowhere", status=32)
        self.assertIn("/nowhere", self.complaint)
        self.assertEqual(mounts(self.far), [])
        self.assert_log([b"one\n"] * 2)

    def test_ro_refuses_changes_and_noauto_waits_to_be_asked(self):
        self.fstab("ro,noauto")
        self.shell("echo one >> mnt/append; mount -T fstab -a")
        self.assertEqual(mounts(self.far), [])
        self.assertEqual(self.shell(f"mount -T fstab {self.far} && cat far/log/stream"), b"one\n")
        for change in (lambda: os.open(self.far + "/append", os.O_WRONLY), lambda: os.mkdir(self.far + "/orders")):
            with self.assertRaises(OSError) as raised:
                change()
            self.assertEqual(raised.exception.errno, errno.EROFS)
        self.shell("umount far")
        self.assertIn(b"event=unmounted", self.events().read())

    def test_a_mount_that_fails_says_why(self):
        os.mkdir(self.far)
        with open(self.far + "/file", "wb"):
            pass
        for words, cause in ((f"-o colour=red {ADDRESS}", "unknown option '--colour=red'"),
                             ("-o wait=yes 127.0.0.1:1", "the mount point is not empty"),
                             (f"-o guard=maybe {ADDRESS}", "': expected yes or no"),
                             (f"""-o 'tls="/no,where"' {ADDRESS}""", "/no,where"),
                             ("non:sense", "non:sense"), (ADDRESS, "the mount point is not empty")):
            self.shell(f"mount -t fuse.clog {words} far", status=32)
            self.assertIn(cause, self.complaint)
        self.assertEqual(mounts(self.far), [])

    def test_a_folder_that_it_made_goes_at_a_clean_stop_after_a_kill(self):
        for made in (True, False):
            self.shell(f"mount -t fuse.clog {ADDRESS} far")
            events = self.events()
            os.kill(self.daemon, signal.SIGKILL)
            events.read()
            self.shell(f"mount -t fuse.clog {ADDRESS} far && echo record >> far/append && umount far")
            self.assertIn(b"event=stale_mount_removed", self.events().read())
            self.assertEqual(os.path.exists(self.far), not made)
            os.makedirs(self.far, exist_ok=True)

    def test_it_mounts_over_an_automounter_s_trigger(self):
        os.mkdir(self.far)
        ends = os.pipe()
        for end in ends:
            self.addCleanup(os.close, end)
        options = f"fd={ends[1]},pgrp={os.getpgrp()},minproto=5,maxproto=5,direct"
        if subprocess.run(["mount", "-t", "autofs", "-o", options, "trigger", self.far], pass_fds=ends, timeout=20,
                          capture_output=True, check=False).returncode != 0:
            raise unittest.SkipTest("this kernel has no autofs")
        self.shell(f"mount -t fuse.clog {ADDRESS} far && echo one >> far/append && umount far")
        self.assertIn(b"event=unmounted", self.events().read())
        self.assertEqual((len(mounts(self.far)), os.listdir(self.far)), (1, []))
        self.assert_log([b"one\n"])


class Mounter(KeptMember):
    """A clog mount whose descriptors are kept, as by its unit."""

    def __init__(self):
        super().__init__("mount")
        self.program = shutil.copy(cluster.clog(), self.folder)

    def command(self):
        words = super().command()
        return [*words[:words.index("--data") - 1], self.program, "--server", ADDRESS, "mount",
                "--allow-other", "--", self.mount]

    def as_unit(self, command):
        unit_user.give(self.folder, self.mount)
        return [*unit_user.command(), *command]

    def start(self):
        self.launch()
        until(lambda: "applied" in self.keeper.kept, what="it mounts and stores its descriptors")

    def hand_over(self):
        times = self.told().count("event=mount_continued")
        self.process.send_signal(signal.SIGUSR2)
        until(lambda: self.told().count("event=mount_continued") > times, 60, "the next program goes on")


class Service(Served):
    def mounter(self):
        mounter = Mounter()
        self.members.append(mounter)
        mounter.start()
        return mounter

    def test_open_files_outlast_hand_overs_and_no_append_is_lost_or_doubled(self):
        far = self.mounter()
        before = mounts(far.mount)
        os.mkdir(far.path("orders"))
        unfinished = self.enterContext(open(far.path("orders/lines"), "wb", buffering=0))
        unfinished.write(b"begun, ")
        os.mkdir(far.path("orders/readers/billing"))
        followers = [self.enterContext(open(far.path(name), "rb", buffering=0))
                     for name in ("orders/follow", "orders/readers/billing/follow")]
        enough, written, failures = threading.Event(), {b"a": [], b"b": []}, []

        def write(name):
            try:
                with open(far.path("append"), "wb", buffering=0) as file:
                    while not enough.is_set():
                        written[name].append(b"%s %d" % (name, len(written[name])))
                        file.write(written[name][-1] + b"\n")
            except OSError as error:
                failures.append(error)

        writers = [threading.Thread(target=write, args=(name,)) for name in written]
        for writer in writers:
            writer.start()
        try:
            for _ in range(100 if soak() else 3):
                count = len(written[b"a"])
                until(lambda count=count: failures or len(written[b"a"]) > count + 1, what="appends go on")
                far.hand_over()
        finally:
            enough.set()
        for writer in writers:
            writer.join(20)
        self.assertEqual(failures, [])
        found = read(self.member.path("log/stream")).splitlines()
        self.assertEqual({name: [line for line in found if line.startswith(name)] for name in written}, written)
        unfinished.write(b"ended\n")
        self.assertEqual([file.read(100) for file in followers], [b"begun, ended\n"] * 2)
        self.assertEqual(mounts(far.mount), before)
        for file in (unfinished, *followers):
            file.close()
        self.assertEqual(far.stop(), 0)
        self.assertFalse(os.path.exists(far.mount))
        until(lambda: not far.keeper.kept, what="it takes its descriptors back")

    def test_every_folder_outlasts_a_hand_over(self):
        """Like a current folder, a descriptor with O_PATH is no open file that the next process would know of."""
        self.shell("cd mnt; mkdir jobs jobs/readers/r; echo 1 > jobs/compact; echo v > jobs/keys/k")
        far, folders = self.mounter(), {}
        for path, _, names in os.walk(far.mount):
            folders[path] = os.open(path, os.O_PATH), sorted(names)
            self.addCleanup(os.close, folders[path][0])
        self.assertIn(far.path("jobs/readers/r"), folders)
        far.hand_over()
        for path, (folder, names) in reversed(folders.items()):  # a parent would find its children
            self.assertEqual(sorted(next(os.walk(f"/proc/self/fd/{folder}/"), [[]])[-1]), names, path)

    def test_readers_are_found_again_after_a_hand_over(self):
        far, opened = self.mounter(), {}
        for log, name, flags in (("worked", "", os.O_PATH), ("removed", "", os.O_PATH), ("listed", "", os.O_RDONLY),
                                 ("named", "lag", os.O_PATH), ("read", "lag", os.O_RDONLY),
                                 ("moved", "offset", os.O_WRONLY), ("skipped", "skip", os.O_WRONLY),
                                 ("taken", "take", os.O_RDWR), ("held", "pending", os.O_RDWR)):
            self.shell(f"cd mnt; mkdir {log} {log}/readers/r; echo job >> {log}/append")
            opened[log] = os.open(far.path(log, "readers/r", name), flags)
            self.addCleanup(os.close, opened[log])
        os.rmdir(self.member.path("removed/readers/r"))
        far.hand_over()
        take = os.open("take", os.O_RDWR, dir_fd=opened["worked"])
        self.addCleanup(os.close, take)
        for job in take, opened["taken"], opened["held"]:
            self.assertEqual((os.read(job, 9), os.write(job, b"ok\n")), (b"job\n", 3))
        self.assertIn("lag", os.listdir(opened["listed"]))
        self.assertEqual([read(f"/proc/self/fd/{opened['named']}"), os.read(opened["read"], 9)], [b"1\n"] * 2)
        self.assertEqual([os.write(opened[log], b"0\n") for log in ("moved", "skipped")], [2, 2])
        with self.assertRaises(OSError) as raised:
            os.stat("lag", dir_fd=opened["removed"])
        self.assertEqual(raised.exception.errno, errno.ESTALE)

    def test_a_program_that_does_not_start_is_refused(self):
        far = self.mounter()
        os.unlink(far.program)
        shutil.copy("/bin/false", far.program)
        far.process.send_signal(signal.SIGUSR2)
        self.assert_told(far, "event=handover_refused")
        self.shell(f"echo one >> {far.mount}/append")
        self.assert_log([b"one\n"])

    def test_after_a_crash_the_mount_waits_for_a_server_and_goes_on(self):
        far = self.mounter()
        # Not this process: the next one would inherit the file, and before Linux 5.16 wait for itself to close it.
        script = 'exec 3> "$0"; echo one >&3; echo; read go; echo two >&3'
        with self.spawn(["bash", "-c", script, far.path("append")], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                        stderr=subprocess.PIPE) as writer:
            writer.stdout.readline()
            reader = self.spawn(["cat", far.path("log/follow")])
            until(lambda: os.path.exists(f"/proc/{reader.pid}/fd/3"), what="the reader has opened follow")
            read(far.path("status/health"))  # the mount has taken its read, if that has begun
            far.kill()
            self.member.stop()
            far.launch()
            until(lambda: b"poll" in kernel.sleeps_in(far.process.pid), what="it waits for a server")
            reader.kill()
            if RESENDS:
                reader.wait(20)
            if thorough():
                until(lambda: "event=server_lost" in far.told(), 40, "the first attempt has failed")
            self.member.start()
            self.assert_told(far, "event=mount_continued" if RESENDS else "event=mount_not_continued")
            self.assertRegex(writer.communicate(b"\n")[1], b"^$" if RESENDS else ENDED)
        self.assert_log([b"one\n"] + [b"two\n"] * RESENDS)

    def test_a_wait_with_a_kept_mount_ends_cleanly_at_a_stop(self):
        far = self.mounter()
        far.kill()
        self.member.stop()
        far.launch()
        until(lambda: b"poll" in kernel.sleeps_in(far.process.pid), what="it waits for a server")
        self.assertEqual(far.stop(), 0)
        self.assertNotIn("event=server_lost", far.told())
        self.assertEqual(mounts(far.mount), [])

    def test_the_next_process_does_not_show_another_cluster_in_the_old_mount(self):
        far = self.mounter()
        self.shell("echo old >> mnt/append")
        until(lambda: os.path.exists(far.path("records/0")))
        self.assertEqual(read(far.path("records/0")), b"old\n")
        far.kill()
        self.member.stop()
        shutil.rmtree(self.member.data)
        self.member.start()
        self.shell("echo new >> mnt/append")
        far.launch()
        self.assert_told(far, "event=mounted", times=2)
        self.assertIn("event=cluster_replaced", far.told())
        self.assertEqual(read(far.path("records/0")), b"new\n")

    @root_only
    def test_the_unit_s_command_reports_readiness_and_the_loss_of_its_server(self):
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(self.member.folder + "/manager")
        heard = []

        def hears(start):
            while select.select([manager], [], [], 0)[0]:
                heard.extend(manager.recv(4096).decode().splitlines())
            return any(line.startswith(start) for line in heard)

        def command(key):
            line = re.search(rf"^{key}=@bindir@/clog (.*)$", UNIT.read_text(encoding="utf-8"), re.MULTILINE)[1]
            return [cluster.clog(), *line.replace("$OPTIONS", "").replace("%f", self.far).split()]

        environment = os.environ | {"CLOG_SERVER": ADDRESS}
        self.member.stop()
        with open(self.member.folder + "/events", "wb") as events:
            mount = self.spawn(command("ExecStart"), stderr=events,
                               env=environment | {"NOTIFY_SOCKET": manager.getsockname(), "WATCHDOG_USEC": "2000000"})
        until(lambda: hears("STATUS=waiting for a server: " + ADDRESS) and hears("EXTEND_TIMEOUT_USEC="))
        self.member.start()
        until(lambda: hears("READY=1"), what="it is ready")
        self.assertEqual(read(self.far + "/status/health"), b"ok\n")
        self.run_program(command("ExecReload"), env=environment)
        until(lambda: hears("STATUS=ok") and hears("WATCHDOG=1"), what="it reports its health, and that it lives")
        self.member.stop()
        until(lambda: hears("STATUS=cannot reach any server: " + ADDRESS), what="it misses its server")
        self.assertIn(b"cannot reach any server: " + ADDRESS.encode(), read(self.far + "/status/health"))
        heard.clear()
        self.member.start()
        until(lambda: hears("STATUS=ok"), what="it has its server back")
        self.assertEqual(read(self.far + "/status/health"), b"ok\n")
        mount.terminate()
        until(lambda: hears("STOPPING=1"), what="it stops")
        self.assertEqual(mount.wait(20), 0)
        self.assertEqual(re.findall(rb"event=(server_\w+)", read(events.name)), [b"server_lost", b"server_found"])


if __name__ == "__main__":
    main()
