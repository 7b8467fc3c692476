"""The packages install as docs/reference/packages.md says. Its programs run, and their types are right."""

import re
import shutil
import subprocess
import sys
import tempfile
import textwrap
from pathlib import Path

import search_path  # noqa: F401
from examples import WAIT_S
from http_calls import HttpTest
from member import main, read
from package_case import ROOT, installed, npm, pip, run
from wait import until

PAGE = (ROOT / "docs/reference/packages.md").read_text(encoding="utf-8")
RECIPES = [textwrap.dedent(block) for block in re.findall(r"-->\n\n((?:    .*\n)+)", PAGE)]
PYTHON, KEYS = re.findall(r"```python\n(.*?)```", PAGE, re.S)
NODE, = re.findall(r"```js\n(.*?)```", PAGE, re.S)
TOOLS = ROOT / "tests/node/node_modules"


class Installs(HttpTest):
    limit_s = 120

    def setUp(self):
        super().setUp()
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "package.json").write_text('{"type": "module"}')
        self.variables = {"PATH": run("printenv", "PATH").strip(), "CLOG_URLS": "http://" + self.address,
                          "PYTHONUNBUFFERED": "1", "CLOG_LOG": "mail", "CLOG_READER": "workers"}
        self.shell("mkdir mnt/mail mnt/mail/readers/workers mnt/cfg; echo 1 > mnt/cfg/compact")

    def works(self, *command, until_line):
        """Runs a worker until it has printed this line, and stops it."""
        output = self.folder / "output"
        with open(output, "wb") as out:
            worker = self.spawn(command, cwd=self.folder, env=self.variables, stdout=out)
        until(lambda: until_line in read(output).splitlines() or worker.poll() is not None, WAIT_S)
        worker.terminate()
        self.assertEqual(worker.wait(WAIT_S), 0)
        self.assertIn(until_line, read(output).splitlines())

    def test_from_the_installed_manual_which_also_runs_the_examples(self):
        manual = self.folder / "manual"
        run(sys.executable, "-B", ROOT / "docs/install_manual.py", manual)
        files = sorted(manual.rglob("*"))
        run("bash", "-ec", "".join(RECIPES), cwd=self.folder, clog=str(manual), PIP_NO_INDEX="1", PIP_NO_CACHE_DIR="1",
            npm_config_offline="true", npm_config_cache=str(self.folder / ".npm"))
        (self.folder / "shop.py").write_text(PYTHON + KEYS * 2)
        (self.folder / "shop.js").write_text(NODE)
        self.works(self.folder / ".venv/bin/python", "shop.py", until_line=b"0 1003 eve cake")
        self.works("node", "shop.js", until_line=b"1 1003 eve cake")
        self.assertEqual(read(self.member.path("cfg/keys/colour")), b"red")
        for offset, program, path in (2, sys.executable, "python/ROLE.py"), (3, "node", "node/ROLE.mjs"):
            producer, worker = (f"{manual}/examples/{path.replace('ROLE', role)}" for role in ("producer", "worker"))
            self.assertEqual(self.run_program([program, producer], b"a-%d b\n" % offset, env=self.variables),
                             b"a-%d %d\n" % (offset, offset))
            self.works(program, worker, until_line=b"a-%d b" % offset)
        self.assertEqual(sorted(manual.rglob("*")), files, "nothing writes into the manual")

        shutil.rmtree(self.folder / "node_modules")
        shutil.rmtree(manual)
        (self.folder / "package.json").write_text('{"type": "module"}')
        (self.folder / "package-lock.json").unlink()
        npm("install", *self.folder.glob("*.tgz"), cwd=self.folder)
        self.works("node", "shop.js", until_line=b"4 1003 eve cake")
        self.assert_installs(*self.folder.glob("*.whl"))

    def assert_installs(self, source):
        target = Path(tempfile.mkdtemp(dir=self.folder))
        pip("install", "--target", target, source)
        self.assertEqual(run(sys.executable, "-c", "import clog; print(clog.Client().append('log', b''))", cwd=target,
                             **self.variables), f"{self.next() - 1}\n")

    def test_pip_takes_a_git_url_and_a_source_archive(self):
        source = shutil.copytree(ROOT / "client/python", self.folder / "client/python")
        run("bash", "-ec", "git init -q; git add client; git -c user.name=a -c user.email=a@b commit -qm c",
            cwd=self.folder)
        self.assert_installs(f"git+file://{self.folder}#subdirectory=client/python")
        run(sys.executable, "-c", f"import clog_build; clog_build.build_sdist('{self.folder}')", cwd=source)
        self.assert_installs(*self.folder.glob("*.tar.gz"))

    def test_mypy_accepts_the_page_and_finds_a_mistake(self):
        (self.folder / "shop.py").write_text(PYTHON + KEYS + "client.append('mail', 5)\n")
        said = run("mypy", "shop.py", cwd=self.folder, status=1, PYTHONPATH=str(installed()))
        self.assertRegex(said, r'^shop.py:\d+: error: Argument 2 to "append".*\nFound 1 error')

    def test_tsc_does_too_and_the_declarations_fit_the_code(self):
        shutil.copytree(installed() / "node_modules", self.folder / "node_modules")
        (self.folder / "shop.ts").write_text(NODE + textwrap.dedent(f"""
            // @ts-expect-error
            await client.append('mail', 5);
            import * as code from '{ROOT}/client/node/index.js';
            const declared: typeof import('clog-commit-log') = code;"""))
        checked = subprocess.run(["node", TOOLS / "typescript/bin/tsc", "--strict", "--noEmit", "--allowJs", "--module",
                                  "nodenext", "--types", "node", "--typeRoots", TOOLS / "@types", "shop.ts"],
                                 cwd=self.folder, capture_output=True, text=True, timeout=600)
        self.assertEqual((checked.stdout, checked.returncode), ("", 0))


if __name__ == "__main__":
    main()
