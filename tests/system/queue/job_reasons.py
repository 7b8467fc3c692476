"""A failed job's reason is the error of the program that has crashed. tests/cmd/consume/reason_test.c has Java's."""

import os
import pathlib

import search_path  # noqa: F401
import member
from cluster import clog
from member import MemberTest

GO = """package main
import ("errors"; "os")
func main() {
    switch os.Args[1] {
    case "text": panic("mailbox full")
    case "error": panic(errors.New("mailbox full"))
    case "map": var sent map[string]int; sent["a"] = 1
    case "deadlock": select {}
    }
}
"""
# The command, the text of the file `send`, and the reason.
PROGRAMS = [
    ("node send", "throw new Error('mailbox full')", "Error: mailbox full"),
    ("node send", "throw new TypeError('mailbox full\\nsecond line', {cause: new Error('disk')})",
     "TypeError: mailbox full"),
    ("node send", "(async () => { await 0; throw new Error('mailbox full') })()", "Error: mailbox full"),
    ("node send", "require('fs').readFileSync('none')", "Error: ENOENT: no such file or directory, open 'none'"),
    ("node send", "require('fs').createReadStream('none')", "Error: ENOENT: no such file or directory, open 'none'"),
    ("node send", "require('none')", "Error: Cannot find module 'none'"),
    ("node send", "throw 'mailbox full'", "mailbox full"),
    ("node send", "console.error(new Error('mailbox full')); process.exit(1)", "Error: mailbox full"),
    ("node send", "console.error(new Error('first try')); console.error('giving up'); process.exit(1)", "giving up"),
    ("/usr/bin/python3 send", "raise OSError('mailbox full')", "OSError: mailbox full"),
    ("/usr/bin/python3 send", "raise OSError('mailbox full\\nsecond line')", "OSError: mailbox full"),
    ("/usr/bin/python3 send", "try: 1 / 0\nexcept Exception as e: raise OSError('mailbox full') from e",
     "OSError: mailbox full"),
    ("/usr/bin/python3 send", "raise ExceptionGroup('mail', [OSError('a'), OSError('b')])",
     "ExceptionGroup: mail (2 sub-exceptions)"),
    ("/usr/bin/python3 send", "def (", "SyntaxError: invalid syntax"),
    ("/usr/bin/python3 send", "raise SystemExit('mailbox full')", "mailbox full"),
    ("ruby send", "def post = raise('mailbox full')\npost", "mailbox full (RuntimeError)"),
    ("ruby send", "begin; Integer('x'); rescue; raise IOError, \"mailbox full\\nsecond line\"; end",
     "mailbox full (IOError)"),
    ("./crash text", "", "panic: mailbox full"),
    ("./crash error", "", "panic: mailbox full"),
    ("./crash map", "", "panic: assignment to entry in nil map"),
    ("./crash deadlock", "", "fatal error: all goroutines are asleep - deadlock!"),
    ("sh send", "echo first >&2; echo mailbox full >&2; exit 1", "mailbox full"),
]


class Reasons(MemberTest):
    limit_s = 120

    def test_uncaught_exceptions(self):
        folder = pathlib.Path(self.member.folder)
        (folder / "crash.go").write_text(GO)
        self.run_program(["go", "build", "crash.go"], seconds=100, env=os.environ | {"GOCACHE": f"{folder}/cache"})
        self.run_program([clog(), "queue", "create", "mail", "--attempts", "1"], quiet=False)
        for offset, (command, text, reason) in enumerate(PROGRAMS):
            with self.subTest(command=command, text=text):
                (folder / "send").write_text(text)
                self.shell("echo job >> mnt/mail/append")
                self.run_program([clog(), "read", "--reader", "mail/workers", "--exec", command], quiet=False)
                letter = self.member.path("mail-failed/records", str(offset))
                self.assertRegex(os.getxattr(letter, "user.clog.header.clog.reason").decode().removesuffix(reason),
                                 r"^status \d: $")


if __name__ == "__main__":
    member.main()
