"""dev/deps outside Debian 12 and 13, with scripts in the place of apt and dpkg."""

import re
import shutil
import unittest

from gate import ROOT, Scripts

UBUNTU = "ID=ubuntu\nID_LIKE=debian\nVERSION_CODENAME=noble\n"
DEBIAN_13 = "ID=debian\nVERSION_CODENAME=trixie\n"
RELATIVES = UBUNTU, 'ID=linuxmint\nID_LIKE="ubuntu debian"\n', "ID=debian\nVERSION_CODENAME=forky\n"
STEPS = re.search(r"^    git clone.*\n(    .*\n)+", (ROOT / "docs/reference/building.md").read_text(), re.M)[0]


class OtherSystems(Scripts):
    def setUp(self):
        super().setUp()
        self.fake("bin/dpkg-query", 'shift 3; printf "%s\\n" "$@" | grep -vxFf absent | sed "s/^/ii /"')
        self.fake("bin/apt-cache", 'printf "%s:\\n  Installed: (none)\\n  Candidate: " "$2"; '
                                   'sed -n "s/^$2=//p" offers | grep . || echo "(none)"')
        self.fake("bin/apt-get", """case $1 in
            install) for name; do sed -i "/^$name$/d" absent; done ;;
            indextargets) echo bookworm main mirror ;;
        esac""")
        self.fake("bin/pkg-config", '! grep -qx "lib${2%% *}-dev" absent && '
                                    f'exec {shutil.which("pkg-config")} "$@"')
        self.fake("bin/npm", "")

    def deps(self, release, absent, offers, command="dev/deps run"):
        """Gives its status, its complaints, and the packages that it has installed. No source may stay added."""
        for name, text in ("release", release), ("absent", absent), ("offers", offers):
            (self.folder / name).write_text(text if name == "release" else "\n".join(text.split()) + "\n")
        (self.folder / "sources").mkdir(exist_ok=True)
        done, self.calls = self.run_there("unshare", "--mount", "--net", "sh", "-ec", f"""
            mount --bind release /etc/os-release; mount -t tmpfs none /usr/sbin
            [ ! -d /etc/apt/sources.list.d ] || mount --bind sources /etc/apt/sources.list.d; {command}""")
        self.assertEqual(list((self.folder / "sources").iterdir()), [])
        installed = [call.partition(" -qq ")[2] for call in self.calls if call.startswith("apt-get install")]
        return done.returncode, done.stderr, " ".join(installed)

    def test_a_relative_gets_what_apt_offers_and_the_manuals_steps_for_libraft(self):
        for release in RELATIVES:
            status, said, installed = self.deps(release, "libjansson-dev libsnappy-dev libraft-dev autoconf",
                                                "libjansson-dev=2.14 libraft-dev=0.21.0-1 autoconf=2.71")
            self.assertEqual((status, installed), (1, "libjansson-dev autoconf"), said)
            self.assertIn("lacks: snappy, raft = 0.22.1 (static)\n", said)
            self.assertIn(STEPS, said)

    def test_so_does_debian_12_without_its_backports(self):
        status, said, installed = self.deps("ID=debian\nVERSION_CODENAME=bookworm\n", "libjansson-dev libraft-dev",
                                            "libjansson-dev=2.14 libraft-dev=0.15.0-1")
        self.assertEqual((status, installed.split()[-1]), (1, "libjansson-dev"), said)
        self.assertIn(STEPS, said)

    def test_the_right_libraft_is_installed(self):
        self.assertEqual(self.deps(UBUNTU, "libraft-dev autoconf", "libraft-dev=0.22.1-1 autoconf=2.71"),
                         (0, "", "libraft-dev"))

    def test_a_plain_user_is_told_the_command_for_root(self):
        self.fake("bin/id", "echo 1000")
        status, said, installed = self.deps(UBUNTU, "libjansson-dev", "libjansson-dev=2.14")
        self.assertEqual((status, installed), (1, ""))
        self.assertIn("sudo dev/deps run\n", said)

    def test_missing_tools_are_named_without_asking_a_mirror(self):
        for release in UBUNTU, "ID=fedora\n":
            status, said, installed = self.deps(release, "nginx librdkafka-dev", "", "dev/deps")
            self.assertEqual((status, installed), (0, ""), said)
            self.assertRegex(said, r"tools are missing.* rdkafka, .*nginx")
            self.assertNotIn("apt-get update", "".join(self.calls))

    def test_clang_is_installed_only_if_no_compiler_is_new_enough(self):
        self.assertEqual(self.deps(UBUNTU, "clang-22", "clang-22=22.1"), (0, "", ""))
        for name in "cc", "gcc-16", "clang-22":
            self.fake("bin/" + name, "exit 1")
        self.assertEqual(self.deps(DEBIAN_13, "clang-22", "clang-22=22.1"), (0, "", "clang-22"))

    def test_an_old_node_is_named(self):
        self.fake("bin/node", "exit 1")
        for release in UBUNTU, DEBIAN_13:
            _, said, _ = self.deps(release, "", "", "dev/deps")
            self.assertRegex(said, r"Node\.js.* 26")
            self.assertNotIn("npm ci", "".join(self.calls))


class Compilers(Scripts):
    def test_an_old_one_is_passed_over_and_refused(self):
        self.fake("bin/cc", 'exec clang-22 -U__clang_major__ -D__clang_major__=21 -w "$@"')
        self.fake("bin/gcc-16", "exit 1")
        self.assertEqual(self.run_there("dev/compiler")[0].stdout, "clang-22\n")
        self.assertEqual(self.run_there("env", "CC=mine", "dev/compiler")[0].stdout, "mine\n")

        self.fake("bin/cc", '[ "$1" != --version ] || exec echo clang version 21.1.0; exec clang-22 "$@"')
        done, _ = self.run_there("meson", "setup", "build", ROOT)
        self.assertIn("clog needs GCC 16 or Clang 22, not clang 21.1.0", done.stdout)


class OwnLibraft(Scripts):
    def test_the_build_takes_the_one_that_pkg_config_names(self):
        done, _ = self.run_there("sh", "-ec", f"""
            own=$(mktemp -d); trap 'rm -r $own' EXIT; echo $own
            cp "$(pkg-config --variable=libdir raft)/libraft.a" "$(pkg-config --variable=includedir raft)/raft.h" $own
            printf '%s\\n' libdir=$own Name:raft Description:raft Version:0.22.1 "Cflags:-I$own" >$own/raft.pc
            CC=$(dev/compiler) PKG_CONFIG_PATH=$own meson setup -Dtests=false build "{ROOT}" >&2""")
        self.assertEqual(done.returncode, 0, done.stderr)
        own, rules = done.stdout.strip(), (self.folder / "build/build.ninja").read_text()
        self.assertEqual(set(re.findall(r"\S*libraft\.\w+|-lraft", rules)), {own + "/libraft.a"})
        self.assertTrue("-isystem" + own in rules)


if __name__ == "__main__":
    unittest.main(verbosity=2)
