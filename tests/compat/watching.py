"""Programs that wait for inotify events, with their default settings, while the log grows into another part."""

import glob
import os
import re

from cases import WATCH, case
from wait import until

SYSLOG_NG = "/opt/clog-tests/syslog-ng"  # where dev/deps unpacks it: its package conflicts with rsyslog's
EACH_ONCE = "each line once; needs no setting"

NODE = b"""
const fs = require("fs"), path = process.argv[2], isFolder = fs.statSync(path).isDirectory(), positions = {};
function show(file) {
  const bytes = fs.readFileSync(file);
  process.stdout.write(bytes.subarray(positions[file] ?? 0));
  positions[file] = bytes.length;
}
fs.watch(path, (event, name) => show(isFolder ? `${path}/${name}` : path));
(isFolder ? fs.readdirSync(path).map(name => `${path}/${name}`) : [path]).forEach(show);
"""
WATCHDOG = b"""
import glob, os, sys, threading
from watchdog.events import PatternMatchingEventHandler
from watchdog.observers import Observer
positions, lock = {}, threading.Lock()
def show(path):
    with lock, open(path, "rb") as file:
        file.seek(positions.get(path, 0))
        os.write(1, file.read())
        positions[path] = file.tell()
handler, observer = PatternMatchingEventHandler([sys.argv[1]]), Observer()
handler.on_modified = lambda event: show(event.src_path)
observer.schedule(handler, os.path.dirname(sys.argv[1]))
observer.start()
for path in glob.glob(sys.argv[1]):
    show(path)
observer.join()
"""


def watches(pid):
    """How many files and folders a process watches."""
    count = 0
    for path in glob.glob(f"/proc/{pid}/fdinfo/*"):
        try:
            with open(path, encoding="ascii") as lines:
                count += sum(line.startswith("inotify ") for line in lines)
        except FileNotFoundError:
            pass
    return count


def follow(place, command, in_order=True):
    """The program shows the line that is there, and then those that are appended meanwhile."""
    running = place.start(command)
    running.wait_for(place.test.watched[0])
    until(lambda: watches(running.child.pid) > 0, 60, f"{command} watches")
    yield
    for line in place.test.watched:
        running.wait_for(line)
    shown = re.findall(rb"watched line.*\n", running.end())
    assert (shown if in_order else sorted(shown)) == place.test.watched, running.output


def imfile(name, in_order):
    # tests/system/mount/watched_logs.py tries the patterns.
    @case("rsyslogd", f'`input(type="imfile" File="mnt/log/{name}")`', WATCH,
          EACH_ONCE + ". A pattern such as `mnt/app-*/parts/*.log` also finds logs that are created later. As in any "
          "folder, rsyslog can overlook a log that is removed and created again just after a trim")
    def run(place):
        place.put("rsyslog.conf", f"""
global(workDirectory="{place.folder}")
module(load="imfile")
input(type="imfile" File="{place.mount}/log/{name}" Tag="log")
template(name="line" type="string" string="%msg%\\n")
action(type="omfile" file="/dev/stdout" template="line")
""".encode())
        return follow(place, f"rsyslogd -n -f {place.folder}/rsyslog.conf -i {place.folder}/pid", in_order)


imfile("stream", True)
imfile("parts/*.log", False)


def syslog_ng_command(folder):
    """Runs syslog-ng with the folder's cfgfile, and keeps its state there."""
    modules, = glob.glob(SYSLOG_NG + "/usr/lib/syslog-ng/[0-9]*")
    files = " ".join(f"--{name} {folder}/{name}" for name in ("cfgfile", "pidfile", "persist-file", "control"))
    return (f"env LD_LIBRARY_PATH={os.path.dirname(modules)} {SYSLOG_NG}/usr/sbin/syslog-ng --foreground "
            f"--no-caps --module-path {modules} {files}")


@case("syslog-ng", '`wildcard-file(base-dir("mnt/log/parts") filename-pattern("*.log"))`', WATCH,
      "each line once; `flags(no-parse)` if the lines are not in syslog's format")
def syslog_ng(place):
    place.put("cfgfile", f"""@version: current
source parts {{ wildcard-file(base-dir("{place.mount}/log/parts") filename-pattern("*.log") flags(no-parse)); }};
destination out {{ file("/dev/stdout" template("$MESSAGE\\n")); }};
log {{ source(parts); destination(out); }};
""".encode())
    return follow(place, syslog_ng_command(place.folder), in_order=False)


def node(name):
    @case("node", f'`fs.watch("mnt/log/{name}")`', WATCH, "an event after each change; read on from the last position")
    def run(place):
        place.put("script.js", NODE)
        return follow(place, f"{place.test.node} script.js mnt/log/{name}")


node("stream")
node("parts")
node("since/2020-01-01")


def watchdog(folder, pattern):
    @case("python3", f"watchdog's `Observer` on `{folder}`", WATCH,
          "an event after each change; for `mnt/log`, open `stream` once")
    def run(place):
        place.put("script", WATCHDOG)
        return follow(place, f"python3 script '{folder}/{pattern}'")


watchdog("mnt/log", "stream")
watchdog("mnt/log/parts", "*.log")


@case("inotifywait", "`inotifywait -m mnt/log/stream mnt/log/parts`", WATCH, "MODIFY, and CREATE of each new part")
def inotifywait(place):
    running = place.start("inotifywait -m -e modify,create mnt/log/stream mnt/log/parts")
    running.wait_for(b"Watches established")
    yield
    first, second = sorted(os.listdir(place.path("log/parts")))
    for event in ("stream MODIFY", f"parts/ MODIFY {first}", f"parts/ CREATE {second}", f"parts/ MODIFY {second}"):
        running.wait_for(event.encode())
    running.end()
