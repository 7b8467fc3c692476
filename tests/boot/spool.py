"""spool/ with the packaged configurations, and with the user, capabilities and filter of the units. See boot.py."""

from machine import SERVER, Container, Emulated

EXAMPLES = "/usr/share/doc/clog/examples"
MEMBER = f"""
unit=clogd
cp {EXAMPLES}/clogd.yaml /etc/clog/
systemctl enable --now clogd
"""
CLIENT = SERVER + f"""
unit=clog-mount@mnt-clog
sed 's/^#CLOG_TLS/CLOG_TLS/' {EXAMPLES}/mount.conf > /etc/clog/mount-mnt-clog.conf
systemctl start clogd
systemctl enable --now $unit
"""


class Spool(Container):
    """nginx logs the numbered paths of its requests and its worker's pid, without a buffer."""

    NGINX = """user nobody nogroup; pid /run/nginx.pid; error_log stderr; events {}
        http { log_format path '$uri $pid'; access_log /mnt/clog/web/spool/access.log path;
               server { listen 80; return 204; } }"""
    DROP_IN = "/etc/systemd/system/nginx.service.d/after-clog.conf"
    FUNCTIONS = """
        count=0
        get() { curl -fsS -m $patience_s "http://127.0.0.1/$((++count))"; }
        during() { "$@" & get; while [ -e /proc/$! ]; do get; done; wait $!; get; }
        paths() { cut -d ' ' -f 1 /mnt/clog/web/stream; }
        has_all() { cmp -s <(seq -f /%g $count) <(paths); }
        has_each() { cmp -s <(seq -f /%g $count) <(paths | sort -V); }
        has_order() { grep "$@" /mnt/clog/web/stream | sort -cV; }
        crash() { kill -9 "$(property $unit MainPID)"; await renewed $unit "$1"; }
        passes_through() { [[ $(head -n 1 /mnt/clog/status/spool) == 'spool: '*passthrough* ]] &&
          fails grep 'as requests' /mnt/clog/status/spool; }
        quiet() { fails grep -E 'event=spool_|not permitted|not implemented' <(journalctl -b -u $unit -u nginx); }
        """
    START = """
        mkdir /mnt/clog/web
        systemctl enable --now nginx
        passes_through
        """

    def setUp(self):
        super().setUp()
        self.write("etc/nginx/nginx.conf", self.NGINX)
        for folder in ("var/lib/nginx", "var/log/nginx"):
            (self.root / folder).mkdir(parents=True)
        self.write(self.DROP_IN, (self.root / EXAMPLES[1:] / "after-clog.conf").read_text(encoding="utf-8"))

    def boot(self, script):
        super().boot(self.FUNCTIONS + script)

    def log_on(self, start):
        self.boot(start + self.START + f"""
            first=$(property nginx InvocationID)
            during systemctl reload $unit
            during await logged $unit event=mount_continued
            during systemctl restart $unit
            during crash "$(property $unit InvocationID)"
            logged $unit event=mount_continued 3
            kept nginx $first
            passes_through
            await has_all

            systemctl stop $unit; systemctl start $unit
            await renewed nginx $first
            get
            await has_all

            sed -i /^PartOf=/d {self.DROP_IN}; systemctl daemon-reload
            second=$(property nginx InvocationID)
            during systemctl stop $unit
            fails mounted /mnt/clog
            grep -rq "^/$count " /var/spool/clog
            during systemctl start $unit
            await has_all
            worker=$(pgrep -f 'nginx: worker')
            during systemctl reload nginx
            during await fails test -e /proc/$worker
            kept nginx $second
            systemctl stop nginx
            await has_each  # for 100 ms both workers took requests, and each had a file of its own
            has_order " $worker$"
            has_order -v " $worker$"
            quiet""")

    def test_every_line_arrives_once_through_a_reload_a_restart_a_crash_and_a_stop(self):
        self.log_on(MEMBER)

    def test_the_same_holds_on_a_client(self):
        self.log_on(CLIENT)

    def test_a_client_boots_without_a_server_and_sends_its_lines_later(self):
        self.boot(CLIENT + self.START + """
            get
            await has_all
            systemctl kill clogd  # a stop would take nginx with it, since the server is on this machine
            await is clogd inactive
            get""")
        self.boot("""
            unit=clog-mount@mnt-clog count=2
            await is nginx active
            is clogd inactive
            passes_through
            during systemctl restart $unit
            during crash "$(property $unit InvocationID)"
            during systemctl start clogd
            await has_all
            quiet""")

    def test_a_daemon_can_wait_for_a_log_that_its_client_has_never_used(self):
        self.boot(CLIENT + f"""
            systemctl stop $unit
            clog log create web
            systemctl stop clogd
            sed -i '/^Environment=/s|/status|/web/spool|' {self.DROP_IN}
            systemctl daemon-reload
            systemctl start $unit
            systemctl start --no-block nginx
            await logged nginx 'waiting for clog'
            systemctl start clogd
            await is nginx active
            get
            await has_all

            systemctl stop nginx $unit clogd
            systemctl start $unit
            timeout $patience_s systemctl start nginx""")

    def test_sent_lines_leave_the_disk_while_their_file_is_open(self):
        self.boot(MEMBER + self.START + """
            is_small() { [ "$(du -sk /var/spool/clog | cut -f 1)" -lt 4096 ]; }
            lines() { seq -f %01000g 16000; }
            has_lines() { lines | cmp -s - /mnt/clog/web/stream; }
            exec 3>> /mnt/clog/web/spool/large.log
            lines >&3
            await is_small
            await has_lines
            quiet""")

    def test_a_member_without_a_mount_starts_in_its_sandbox(self):
        self.boot(f"""
            install -D -t /etc/systemd/system/clogd.service.d {EXAMPLES}/without-mount.conf
            sed '/^mount:/d' {EXAMPLES}/clogd.yaml > /etc/clog/clogd.yaml
            systemctl daemon-reload
            systemctl start clogd
            systemctl reload clogd
            await logged clogd event=started 2
            same "$(echo one | clog append; property clogd NRestarts)" $'0\\n0'""")


class OldKernel(Emulated):
    def test_a_crash_restarts_the_daemon_and_its_lines_arrive(self):
        self.write("etc/systemd/system/app.service",
                   "[Service]\nExecStart=/bin/sh -c 'exec cat 0<> /run/feed >> /mnt/clog/log/spool/app.log'\n")
        self.boot(f"""
            has() {{ [ "$(cat /mnt/clog/log/stream)" = "$1" ]; }}
            for folder in /var/lib/clog /var/spool/clog; do
              mkdir -p $folder; mount -t tmpfs -o uid=clog,gid=clog,mode=700 none $folder  # 9p is too poor
            done
            chmod 666 /dev/fuse  # as udev makes it
            install -D -t /etc/systemd/system/app.service.d {EXAMPLES}/after-clog.conf
            mkfifo /run/feed
            {MEMBER}
            systemctl start app
            grep '^spool: .*as requests' /mnt/clog/status/spool
            echo before > /run/feed
            await has before
            first=$(property app InvocationID)
            kill -9 "$(property clogd MainPID)"
            await renewed app $first
            logged clogd event=mount_not_continued
            echo after > /run/feed
            await has $'before\\nafter'""")
