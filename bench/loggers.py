"""Programs that log to `buffered`, beside the same programs on `lines` and on a local file.

nginx and ab fill two cores, so on such a machine the work of all three members is taken from them.
"""

import functools
import logging
import os
import re
import subprocess
import time
from typing import Callable, Iterator

from appends import RECORD_SIZE, make_lines
from members import next_offset, say, until
from reads import timed
from sites import Row, Site

LOCAL = "local"  # in place of the name of a file of the log
LINES_A_SECOND, SYNCED_A_SECOND = 50_000, 1500  # the size of a turn, for each second that it should take
NGINX_ADDRESS, NGINX_CLIENTS = "127.0.0.1:7480", 16
NGINX_CONFIG = """daemon off; user root; pid nginx.pid; events {{}}
http {{
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  access_log {path} combined {buffer};
  server {{ listen {address}; return 200 ok; }}
}}"""

# Logs so many lines to a path, and gives the seconds that this took.
Logger = Callable[[Site, str, int], float]


def by_writes(site: Site, path: str, count: int) -> float:
    """One write(2) for each line, and one fsync at the end."""
    make_lines(site.text, count)
    return float(timed(f"dd if={site.text} ibs=1M obs={RECORD_SIZE} conv=fsync status=none >> {path}"))


def by_python(_site: Site, path: str, count: int) -> float:
    """The handler flushes each line. The time includes an fsync at the end."""
    logger, handler = logging.Logger("bench"), logging.FileHandler(path)
    handler.setFormatter(logging.Formatter("%(asctime)s %(levelname)s %(message)s"))
    logger.addHandler(handler)
    begin = time.monotonic()
    for number in range(count):
        logger.info("%070d", number)  # with the time and the level, a line has 100 bytes
    os.fsync(handler.stream.fileno())
    handler.close()
    return time.monotonic() - begin


def by_nginx(site: Site, path: str, count: int, buffer: str = "buffer=64k flush=1s") -> float:
    """One worker answers ab. The time is ab's, so it ends before nginx writes its last buffer."""
    with open(site.folder + "/nginx.conf", "w", encoding="ascii") as config:
        config.write(NGINX_CONFIG.format(path=path, buffer=buffer, address=NGINX_ADDRESS))
    with subprocess.Popen(["nginx", "-p", site.folder, "-c", "nginx.conf", "-e", "stderr"]) as nginx:
        try:
            until(lambda: os.path.exists(site.folder + "/nginx.pid"), what="nginx listens")
            said = say("ab", "-q", "-k", "-c", NGINX_CLIENTS, "-n", count, f"http://{NGINX_ADDRESS}/")
        finally:
            nginx.terminate()
    return count / float(re.findall(r"Requests per second: +([\d.]+)", said)[0])


def lines_s(logger: Logger, name: str, site: Site, a_second: int = LINES_A_SECOND) -> float:
    """One turn. It fails unless every line has arrived, in the log as a record of its own."""
    count = int(site.seconds * (SYNCED_A_SECOND if name == "lines" else a_second))
    local, before = site.folder + "/local.log", next_offset(site.members[0])
    seconds = logger(site, local if name == LOCAL else site.path(name), count)
    if name == LOCAL:
        arrived = int(say("wc", "-l", local).split()[0])
        os.remove(local)
    else:
        arrived = next_offset(site.members[0]) - before
    assert arrived == count, f"{arrived} of {count} lines have arrived in {name}"
    return count / seconds


def rows() -> Iterator[Row]:
    """They share one cluster."""
    for key, what, logger, baseline in (
            ("write", "one write(2) for each line", by_writes, "lines"),
            ("write-file", "one write(2) for each line", by_writes, LOCAL),
            ("python", "Python's `logging.FileHandler`", by_python, "lines"),
            ("python-file", "Python's `logging.FileHandler`", by_python, LOCAL),
            ("nginx", "nginx with `buffer=64k flush=1s`", by_nginx, LOCAL)):
        yield Row(f"buffered-{key}", f"{what} to `buffered`; to {'a local file' if baseline == LOCAL else '`lines`'}",
                  "lines/s", Site.start, functools.partial(lines_s, logger, "buffered"),
                  functools.partial(lines_s, logger, baseline))
