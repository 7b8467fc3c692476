"""clog without options: the member's own socket, the user's file, and the folders of clog cluster init."""

import json
import os
import re
import shutil
import socket
import subprocess

import search_path  # noqa: F401
import member
from wait import until

NOBODY = ["setpriv", "--reuid", "65534", "--regid", "65534"]
HOSTS = ("n1=127.0.0.1:7401", "n2=127.0.0.1:7402", "n3=127.0.0.1:7403")


class Local(member.MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.folder = self.member.folder
        os.chmod(self.folder, 0o755)
        for program in ("clog", "clogd"):  # to where other users may run them
            shutil.copy(os.path.join(os.path.dirname(os.environ["CLOGD"]), program), self.folder)
        self.environment = {"PATH": f"{self.folder}:{os.environ['PATH']}", "XDG_CONFIG_HOME": self.folder + "/config"}

    def clog(self, *words, status=0, user=(), feed="", **variables):
        """Gives its output, or its complaint if it is to fail. With status None it may do either."""
        done = subprocess.run([*user, "clog", *words], input=feed, cwd=self.folder, env=self.environment | variables,
                              capture_output=True, text=True, timeout=60, check=False)
        self.assertIn(status, (done.returncode, None), done.stderr)
        return done.stderr if status else done.stdout

    def waiting(self, *words, **variables):
        """Gives a clog that finds no server, and its first line, which says so."""
        child = self.spawn(["clog", *words], env=self.environment | variables, text=True, stdout=subprocess.PIPE,
                           stderr=subprocess.PIPE)
        self.addCleanup(child.stdout.close)
        return child, self.enterContext(child.stderr).readline()

    def notice(self, *words, **variables):
        child, line = self.waiting(*words, **variables)
        child.kill()
        self.assertRegex(line, "^clog: waiting up to 10 seconds for a server: ")
        return line

    def clogd(self, *options, user=()):
        with open(self.member.said_path, "ab") as said:
            child = self.spawn([*user, "clogd", *options], env=self.environment, stderr=said)
        self.addCleanup(self.stop, child)
        return child

    def stop(self, child):
        child.terminate()
        child.wait(30)

    def configure(self, text):
        os.makedirs(self.folder + "/config/clog", exist_ok=True)
        with open(self.folder + "/config/clog/config.yaml", "w", encoding="utf-8") as file:
            file.write(text)

    def await_voters(self, count):
        until(lambda: self.clog("member", "list", status=None).count("voter") == count, 60, "all vote")

    def test_status_says_what_a_new_member_is_waiting_for(self):
        def status():
            return subprocess.run(["clog", "--server", "local/n1", "status"], env=self.environment, text=True,
                                  capture_output=True, timeout=60, check=True)
        self.clog("cluster", "init", "--portable", *HOSTS[:2])
        self.clogd("--config", "n1/clogd.yaml")
        self.assertIn("check that the members in its 'join' setting are running", status().stderr)
        self.assertIn('"leader":null', self.clog("status", "--json"))
        # Only the member knows this, so it also shows that clog takes the member's word for its health.
        until(lambda: re.search(r"health .* is waiting for 127.0.0.1:7402", status().stdout), what="health says so")
        self.clogd("--config", "n2/clogd.yaml")
        self.await_voters(2)
        self.assertEqual(status().stderr, "")

    def test_the_folders_of_cluster_init_work_as_they_are(self):
        self.clog("cluster", "init", "--portable", *HOSTS)
        for name, inside, config in (("n1", "n1", "clogd.yaml"), ("n2", ".", "n2/clogd.yaml"),
                                     ("n3", "admin", "../n3/clogd.yaml")):
            child = self.spawn(["clogd", "--config", config], cwd=f"{self.folder}/{inside}", env=self.environment,
                               stderr=subprocess.DEVNULL)
            self.addCleanup(self.stop, child)
            until(lambda: member.mounts(f"{self.folder}/{name}/mnt"), what="it mounts in its own folder")
            self.assertTrue(os.path.isdir(f"{self.folder}/{name}/data"))
            self.assertTrue(os.path.isdir(f"{self.folder}/{name}/spool"))
        self.await_voters(3)
        until(lambda: re.search("health +ok", self.clog("--tls", "admin", "status")), 60, "all voters have reported")
        load = self.spawn(["clog", "bench", "--seconds", "1h"], env=self.environment, stdout=subprocess.DEVNULL)
        self.addCleanup(self.stop, load)
        for _ in range(50):
            members = list(map(json.loads, self.clog("--tls", "admin", "member", "list", "--json").splitlines()))
            self.assertLessEqual({one["lag"] for one in members if one["state"] == "leader"}, {0}, members)

    def test_an_empty_list_of_members_is_explained_to_people(self):
        self.clogd("--data", "d", "--name", "n2", "--peer", "127.0.0.1:7402", "--join", "127.0.0.1:7401")
        for terminal, count in ("1", 1), ("0", 0):
            done = subprocess.run(["clog", "member", "list"], env=self.environment | {"CLOG_TERMINAL": terminal},
                                  capture_output=True, text=True, timeout=60, check=True)
            self.assertEqual(done.stderr.count("has not joined a cluster yet"), count, done.stderr)

    def test_a_member_without_grpc_answers_by_the_callers_user_and_over_a_hand_over(self):
        daemon = self.clogd("--data", "d", "--name", "n1", "--allow-other", "--owner", "0:4242", "--mode", "660")
        self.assertEqual(self.clog("append", feed="one\n"), "0\n")  # it waits for the start
        self.assertIn("user 65534 has no rights", self.clog("read", "0", status=1, user=NOBODY + ["--clear-groups"]))
        grouped = NOBODY + ["--groups", "4242"]
        self.assertEqual(self.clog("read", "0", user=grouped), "one\n")
        self.assertIn("permission denied", self.clog("acl", "show", status=1, user=grouped))
        tail = self.spawn(["clog", "tail", "-f"], env=self.environment, stdout=subprocess.PIPE)
        self.assertEqual(tail.stdout.readline(), b"one\n")
        self.run_program(["clogd", "--reload", str(daemon.pid)], env=self.environment)
        self.assertEqual(self.clog("append", feed="two\n"), "1\n")
        self.assertEqual(tail.stdout.readline(), b"two\n")

    def test_only_a_trusted_users_member_is_used_unasked(self):
        self.assertIn("no member is running on this machine, and nothing is listening on 127.0.0.1:8400",
                      self.clog("status", status=1).splitlines()[-1])
        self.assertIn("127.0.0.1:1: connection refused", self.notice("status", "--server", "127.0.0.1:1"))
        os.mkdir(self.folder + "/theirs")
        os.chown(self.folder + "/theirs", 65534, 65534)
        user = NOBODY + ["--clear-groups"]
        self.clogd("--data", "theirs", "--name", "n1", user=user)
        self.assertEqual(self.clog("append", feed="theirs\n", user=user), "0\n")
        self.assertIn("--server 65534@local/n1", self.notice("status"))
        self.assertEqual(self.clog("read", "0", "--server", "65534@local/n1"), "theirs\n")

        # A name that claims to be root's, on a socket that is not.
        false = self.enterContext(socket.socket(socket.AF_UNIX))
        false.bind("\0clog/0/n1/0/1")
        os.seteuid(65534)
        false.listen()
        os.seteuid(0)
        self.assertIn("no matching clogd is running", self.notice("status", "--server", "local/n1"))
        self.clogd("--data", "ours", "--name", "n1")
        self.assertEqual(self.clog("append", feed="ours\n"), "0\n")
        self.assertEqual(self.clog("read", "0"), "ours\n")

    def test_root_has_no_rights_where_it_does_not_see_the_data_folder(self):
        def sandbox(script, *namespaces):
            return ["unshare", "--mount", *namespaces, "sh", "-ec", f'{script}; exec "$@"', "sh"]
        os.mkdir(self.folder + "/srv")
        self.clogd("--data", "srv/my data", "--name", "n1")
        self.clog("token", "create", "box", "--grant", "produce", "--out", "token")
        hide, processes = "mount -t tmpfs none srv", ("--pid", "--fork", "--mount-proc")
        for container in sandbox(hide), sandbox(f"{hide}; mkdir 'srv/my data'", *processes):
            self.assertIn("you and clogd are in different containers or sandboxes",
                          self.clog("acl", "show", status=1, user=container))
            self.clog("append", "--server", "local", "--token-file", "token", feed="a\n", user=container)
        os.mkdir(self.folder + "/volume")
        for friend in sandbox("mount -t tmpfs none /run"), sandbox(f"mount --bind srv volume; {hide}", *processes):
            self.assertEqual(self.clog("read", "0..", user=friend), "a\na\n")

    def test_a_member_that_cannot_see_the_caller_says_so(self):
        os.mkdir(self.folder + "/d")
        os.chown(self.folder + "/d", 65534, 65534)
        hidden = ["unshare", "--mount", "sh", "-ec", 'mount -t proc -o hidepid=2 proc /proc; exec "$@"', "sh"]
        self.clogd("--data", "d", "--name", "n1", user=[*hidden, *NOBODY, "--clear-groups"])
        self.assertEqual(self.clog("append", feed="own\n", user=[*NOBODY, "--clear-groups"]), "0\n")
        self.assertIn("hidepid or ProtectProc=", self.clog("status", "--server", "65534@local", status=1))

    def test_a_server_that_starts_late_is_waited_for(self):
        early = [self.waiting("log", "list", *server) for server in
                 ((), ("--server", "127.0.0.1:8400"), ("--server", "local/n1"), ("--server", "127.0.0.1:1,local"))]
        self.clogd("--data", "d", "--name", "n1", "--grpc", "127.0.0.1:8400")
        for child, notice in early:
            self.assertIn("waiting up to 10 seconds for a server", notice)
            self.assertEqual((child.wait(60), child.stderr.read()), (0, ""))

    def test_of_two_clusters_none_is_guessed_but_the_default_port_decides(self):
        first = self.clogd("--data", "a", "--name", "same")
        self.clog("append", feed="a\n")
        second = self.clogd("--data", "b", "--name", "same")
        self.clog("append", "--server", f"local/{second.pid}", feed="b\n")
        self.assertRegex(self.clog("read", "0", status=1), f"several clusters.*local/{first.pid}")
        self.assertIn("several members", self.clog("read", "0", "--server", "local/same", status=1))
        self.clogd("--data", "c", "--name", "c", "--grpc", "127.0.0.1:8400")
        self.clog("append", "--server", "local/c", feed="c\n")
        self.assertEqual(self.clog("read", "0"), "c\n")

    def test_the_file_is_weakest_and_its_mistakes_have_a_line(self):
        self.configure("server: 127.0.0.1:1\n")
        self.assertIn("127.0.0.1:1:", self.notice("status"))
        self.assertIn("127.0.0.1:2:", self.notice("status", CLOG_SERVER="127.0.0.1:2"))
        for text, fault in (("# a\n\nsever: x\n", "line 3: sever is not a known key"),
                            ("tls: [a]", "line 1: tls must be a path"),
                            ("tls: a\ntls: b\n", "line 2: tls is set twice"),
                            ("tls: a\n\tb: c", "line 2: invalid YAML"),
                            ("n1", "line 1: expected KEY: VALUE"), ("#" * 16385, "File too large")):
            self.configure(text)
            self.assertIn(fault, self.clog("status", status=2))

    def test_init_refuses_wrong_words_and_replaces_nothing(self):
        for words in ((), ("10.0.0.1",), ("n1.a", "n1.b"), ("a=h", "b=h"), ("ca",), ("n=0.0.0.0",), ("n:65000",),
                      ("../n=h",), ("n1", "--cluster", "a b"), [f"n{i}" for i in range(17)]):
            self.clog("cluster", "init", *words, status=2)
        os.mkdir(self.folder + "/n2")
        self.assertIn("./n2 already exists", self.clog("cluster", "init", "n1", "n2", status=1))
        self.assertFalse({"ca", "n1"} & set(os.listdir(self.folder)))

    def test_init_gives_members_on_one_host_ports_of_their_own(self):
        ports = (7400, 7443, 8092, 64500, 64535)
        self.clog("cluster", "init", "--kafka", *(f"m{port}=[::1]:{port}" for port in ports))
        settings = "".join(member.read(f"{self.folder}/m{port}/clogd.yaml").decode() for port in ports)
        chosen = set(map(int, re.findall(r'^(?:peer|grpc|http|kafka): "\[::1]:(\d+)"$', settings, re.M)))
        self.assertEqual((len(chosen), min(chosen) >= 1024, max(chosen)), (4 * len(ports), True, 65535))
        for brokers, fault in (("a:1,b'c:2", "ca/kafka: b'c:2"), ("a:1," * 1100, "too long (at most 4351 bytes)"),
                               (" " * (256 << 10) + "a:1", "ca/kafka: File too large")):
            with open(self.folder + "/ca/kafka", "w", encoding="ascii") as file:
                file.write(brokers)
            self.assertIn(fault, self.clog("cert", "client", "ca", "bob", "--out", "bob", status=1))
        self.shell("mkdir plain; cd plain; ../clog cluster init --no-dashboard n1")
        self.assertNotRegex(member.read(self.folder + "/plain/n1/clogd.yaml"), b"\n(http|kafka)")
        self.assertFalse(os.path.exists(self.folder + "/plain/admin/kcat.sh"))

    def test_a_member_that_was_alone_grows_and_a_lost_disk_founds_nothing(self):
        alone = self.clogd("--data", "tried", "--name", "n2")
        self.clog("append", feed="early\n")
        self.stop(alone)
        self.clog("cluster", "init", "--portable", *HOSTS)
        self.shell("mkdir other; cd other; ../clog cluster init n2 --cluster prod")
        for name, advice in (("n1", "keep the name 'n2'"), ("other/n2", "with --cluster clog")):
            refused = subprocess.run(["clogd", "--data", "tried", "--tls", name, "--peer", "127.0.0.1:7402"],
                                     cwd=self.folder, env=self.environment,
                                     capture_output=True, text=True, timeout=30, check=False)
            self.assertIn(advice, refused.stderr)
        first = self.clogd("--config", "n1/clogd.yaml")
        self.clogd("--config", "n3/clogd.yaml")
        self.clogd("--config", "n2/clogd.yaml", "--data", "tried")
        self.await_voters(3)
        self.assertEqual(self.clog("append", "--server", "local/n3", feed="late\n"), "1\n")
        self.clog("backup", "saved")
        mount = self.spawn(["clog", "mount", "far"], env=self.environment, stderr=subprocess.DEVNULL)
        self.addCleanup(self.stop, mount)
        until(lambda: member.mounts(self.folder + "/far"), 60, "the client's mount is there")
        self.assertEqual(member.read(self.folder + "/far/log/stream"), b"early\nlate\n")
        self.stop(first)
        shutil.rmtree(self.folder + "/n1/data")
        self.clogd("--config", "n1/clogd.yaml")
        until(lambda: self.clog("read", "0..", "--server", "local/n1", status=None) == "early\nlate\n", 60,
              "n1 is back")
        shutil.copytree(self.folder + "/admin", self.folder + "/config/clog")
        self.assertEqual(self.clog("read", "0"), "early\n")


if __name__ == "__main__":
    member.main()
