"""A `clog mount` that runs in the test's setting (caller_setting.py)."""

import os
import signal

import unit_user
from caller_setting import UNSEEN
from cluster import clog
from member import await_events, launching, read
from wait import stretched, until


class RemoteMount:
    """Mounts `name` in the folder of the test's member, and ends with the test. `options` are those of clog."""

    def __init__(self, test, *options, name="far", unseen=UNSEEN):
        self.test, self.options, self.unseen = test, options, unseen
        self.mount = os.path.join(test.member.folder, name)
        self.said_path = self.mount + ".said"
        self.program = test.member.install(clog())
        self.process = None
        os.mkdir(self.mount)
        unit_user.give_all(self.mount)
        self.launch()

    def launch(self):
        """Starts it, and waits until it has mounted."""
        command = [self.program, "mount", *self.options, self.mount]
        if unit_user.WANTED:
            command = [*unit_user.command(), *command, "--allow-other"]
        with open(self.said_path, "wb") as said, launching(command, self.unseen) as command:
            self.process = self.test.spawn(command, stderr=said)
        until(lambda: "event=mounted" in self.told() or self.process.poll() is not None, 60, "clog has mounted")
        self.test.assertIsNone(self.process.poll(), self.told())

    def told(self):
        """All that it wrote to stderr since its launch."""
        await_events(self.process)
        return read(self.said_path).decode(errors="replace")

    def hand_over(self):
        times = self.told().count("event=mount_continued")
        self.process.send_signal(signal.SIGUSR2)
        until(lambda: self.told().count("event=mount_continued") > times, 60, "the next program has the mount")

    def kill(self):
        self.process.kill()
        self.process.wait(stretched(20))

    def stop(self):
        self.process.terminate()
        return self.process.wait(stretched(60))
