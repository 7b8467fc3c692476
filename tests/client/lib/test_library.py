"""libclog as a program finds it: installed, by its header, its pkg-config file and its symbols."""

import ctypes
import errno
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "system/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "docs"))
from pages import blocks, text  # noqa: E402
from wait import until  # noqa: E402

CLOGD, BUILD, SOURCE, *CC = sys.argv[1:]
PAGE = "docs/reference/libclog.md"
# A program around a fragment of that page or of clog.h. It ends at the record "end", and fails at "bad".
AROUND = r"""
#include <clog.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
static int handle(const void *data, size_t size)
{
    if (size == 4 && memcmp(data, "end\n", 4) == 0)
        exit(0);
    fwrite(data, 1, size, stdout);
    return size == 4 && memcmp(data, "bad\n", 4) == 0;
}
int main(int argc, char *argv[])
{
    const struct clog_options options = {.servers = argv[1]};
    char sentence[CLOG_SENTENCE_SIZE];
    struct clog_log *log;
    struct clog_record record;
    struct clog_bytes key = {0};
    uint64_t offset;
    if (clog_open(&log, &options, sentence) != 0)
        return 1;
    {
FRAGMENT
    }
    return handle(key.data, key.size);
}
"""


def run(*command, **more):
    """What a program prints; it fails when that does."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=60, check=False, text=True, **more)
    if done.returncode != 0:
        raise AssertionError(f"{command}: {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout


def free_address():
    """An address on which nobody listens."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{probe.getsockname()[1]}"


class Options(ctypes.Structure):
    """struct clog_options."""

    _fields_ = [("servers", ctypes.c_char_p), ("tls_folder", ctypes.c_char_p), ("token_file", ctypes.c_char_p),
                ("deadline_ms", ctypes.c_uint32)]


class Installed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.mkdtemp(prefix="clog-library-test.")
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        run("meson", "install", "-C", BUILD, "--no-rebuild", "--destdir", cls.folder)
        cls.package = cls.find("clog.pc")
        environment = {**os.environ, "PKG_CONFIG_LIBDIR": os.path.dirname(cls.package),
                       "PKG_CONFIG_SYSROOT_DIR": cls.folder}
        cls.environment = environment
        cls.flags = run("pkg-config", "--cflags", "--libs", "clog", env=environment).split()

    @classmethod
    def find(cls, name):
        """The one file of that name that was installed, outside the manual."""
        found = [os.path.join(place, name) for place, _, files in os.walk(cls.folder)
                 if name in files and "/share/doc/" not in place]
        if len(found) != 1:
            raise AssertionError(f"{name}: {found}")
        return found[0]

    def test_the_library_shows_what_the_header_declares_and_nothing_else(self):
        symbols = run("nm", "-D", "--defined-only", self.find("libclog.so.0.1.0")).splitlines()
        shown = {line.split()[2].split("@")[0] for line in symbols} - {f"CLOG_{number}" for number in range(6)}
        with open(self.find("clog.h"), encoding="utf-8") as header:
            declared = set(re.findall(r"^[a-z][\w \*]*?\b(clog_\w+)\(", header.read(), re.MULTILINE))
        self.assertEqual(shown, declared)
        self.assertIn("clog_open", shown)

    def test_the_library_has_a_version_in_its_name(self):
        library = self.find("libclog.so.0.1.0")
        self.assertIn("libclog.so.0\n", run("objdump", "-p", library).replace(" ", "").replace("SONAME", ""))
        for link in ("libclog.so", "libclog.so.0"):
            self.assertTrue(os.path.samefile(os.path.join(os.path.dirname(library), link), library))

    def test_the_header_is_c11_and_cplusplus_as_it_is(self):
        include = os.path.dirname(self.find("clog.h"))
        for words in (["-std=c11", "-x", "c"], ["-std=c23", "-x", "c"], ["-std=c++17", "-x", "c++"],
                      ["-std=c++2b", "-x", "c++"]):
            if "c++" in words and not shutil.which("c++"):
                continue
            compiler = ["c++"] if "c++" in words else CC
            run(*compiler, *words, "-Wall", "-Wextra", "-Wpedantic", "-Werror", "-fsyntax-only", "-I", include, "-",
                input="#include <clog.h>\nint main(void) { return clog_unknown(0); }\n")

    def test_the_example_does_what_it_shows(self):
        program = os.path.join(self.folder, "example")
        run(*CC, "-std=c23", "-Wall", "-Wextra", "-Werror", os.path.join(SOURCE, "examples", "client_example.c"), *self.flags,
            "-o", program)
        environment = {**os.environ, "LD_LIBRARY_PATH": os.path.dirname(self.find("libclog.so.0.1.0"))}
        address = free_address()
        self.start("served", address)
        self.assertEqual(until(lambda: self.example(program, address, environment), 30, "a member serves the example"),
                         "0: one\n1: two\n2: three\n")

    def test_the_worker_does_what_it_shows(self):
        program = os.path.join(self.folder, "worker")
        run(*CC, "-std=c23", "-Wall", "-Wextra", "-Werror", os.path.join(SOURCE, "examples", "worker_example.c"), *self.flags,
            "-o", program)
        address = free_address()
        self.start("worked", address)
        said = run(program, address, env={**os.environ, "LD_LIBRARY_PATH": os.path.dirname(self.find("libclog.so.0.1.0"))})
        self.assertEqual(said, "a.png: attempt 1, done\nbroken: attempt 1, failed\nbroken: attempt 2, failed\n"
                               "b.png: attempt 1, done\nlag 0, dead letter: broken\n")

    def test_the_manuals_command_builds_the_example(self):
        (_, command), = blocks(PAGE)
        shutil.copy(os.path.join(SOURCE, "examples", "client_example.c"), self.folder)
        run("bash", "-ec", shlex.join(CC) + command.removeprefix("cc"), cwd=self.folder, env=self.environment)
        self.assertIn("libclog.so.0", run("objdump", "-p", self.folder + "/client_example"))

    def test_the_manuals_fragments_do_what_they_show(self):
        address = free_address()
        self.start("shown", address)

        def clog(*words, **more):
            return run(os.path.join(os.path.dirname(CLOGD), "clog"), "--server", address, *words, **more)

        clog("log", "create", "failed")
        clog("retain", "--compact", "yes")
        for log, reader, lines in (("orders", "billing", "a\nb\nend\n"), ("jobs", "resize", "a\nbad\nend\n")):
            clog("log", "create", log)
            clog("--log", log, "reader", "create", reader)
            clog("--log", log, "append", "--lines", input=lines)
        clog("--log", "jobs", "reader", "delivery", "resize", "attempts=2", "dead_letter=failed")
        said, program = [], os.path.join(self.folder, "fragment")
        environment = {**os.environ, "LD_LIBRARY_PATH": os.path.dirname(self.find("libclog.so.0"))}
        fragments = re.findall(r"^```c\n(.*?)^```", text(PAGE), re.M | re.S)
        for comment in re.findall(r"(?:^ \* {5}.*\n)+", text("client/lib/clog.h"), re.M):
            fragments.append(re.sub(r"^ \*", "", comment, flags=re.M))
        for fragment in fragments:
            run(*CC, "-std=c11", "-x", "c", "-", *self.flags, "-o", program, input=AROUND.replace("FRAGMENT", fragment))
            said.append(run(program, address, env=environment))
        self.assertEqual(said, ["customer-7", "", "a\nb\n", "a\nbad\nbad\n"])
        self.assertEqual(clog("key", "get", "visits").encode(), (1).to_bytes(8, sys.byteorder))

    def start(self, name, address):
        """Starts a member, which ends with the test."""
        said = open(os.path.join(self.folder, name + ".said"), "ab")
        self.addCleanup(said.close)
        clogd = subprocess.Popen([CLOGD, "--data", os.path.join(self.folder, name), "--name", "one", "--grpc", address],
                                 stdin=subprocess.DEVNULL, stdout=said, stderr=said)
        self.addCleanup(clogd.wait, 30)
        self.addCleanup(clogd.terminate)
        return clogd

    def test_a_handle_outlives_its_server(self):
        library = ctypes.CDLL(self.find("libclog.so.0.1.0"))
        address = free_address()
        server = self.start("outlived", address)
        log, offset, sentence = ctypes.c_void_p(), ctypes.c_uint64(), ctypes.create_string_buffer(512)
        options = Options(servers=address.encode(), deadline_ms=30000)
        self.assertEqual(library.clog_open(ctypes.byref(log), ctypes.byref(options), sentence), 0, sentence.value)
        self.addCleanup(library.clog_close, log)
        for number in range(3):
            self.assertEqual(library.clog_append(log, b"record", ctypes.c_size_t(6), ctypes.byref(offset)), 0)
            self.assertEqual(offset.value, number)
            server.kill()
            server.wait(30)
            server = self.start("outlived", address)

    def test_a_handle_does_not_outlive_its_cluster(self):
        library = ctypes.CDLL(self.find("libclog.so.0.1.0"))
        library.clog_sentence.restype = ctypes.c_char_p
        address = free_address()
        options = Options(servers=address.encode(), deadline_ms=30000)
        offset, record = ctypes.c_uint64(), ctypes.create_string_buffer(64)

        def open_log():
            log = ctypes.c_void_p()
            self.assertEqual(library.clog_open(ctypes.byref(log), ctypes.byref(options), None), 0)
            self.addCleanup(library.clog_close, log)
            return log

        server = self.start("old", address)
        log = open_log()
        self.assertEqual(library.clog_append(log, b"old", ctypes.c_size_t(3), None), 0)
        server.kill()
        server.wait(30)
        self.start("new", address)
        fresh = open_log()
        # It may have been sent on the old connection first.
        self.assertIn(library.clog_append(log, b"old", ctypes.c_size_t(3), None), (-errno.EREMCHG, -errno.ECONNABORTED))
        self.assertEqual(library.clog_append_at(fresh, offset, b"new", ctypes.c_size_t(3)), 0)
        self.assertEqual(library.clog_append(log, b"old", ctypes.c_size_t(3), None), -errno.EREMCHG)
        self.assertEqual(library.clog_read(log, offset, record), -errno.EREMCHG)
        self.assertEqual(library.clog_trim(log, ctypes.c_uint64(1)), -errno.EREMCHG)
        self.assertEqual(library.clog_next(log, ctypes.byref(ctypes.c_uint64(1)), -1, record), -errno.EREMCHG)
        self.assertIn(b"the cluster was replaced", library.clog_sentence(log))

    @staticmethod
    def example(program, address, environment):
        """What the example prints; empty while there is no server."""
        done = subprocess.run([program, address], env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              timeout=60, check=False, text=True)
        return done.stdout


if __name__ == "__main__":
    sys.argv = sys.argv[:1]
    unittest.main(verbosity=2)
