"""The units, the drop-in and the lines of fstab that the manual shows, under a real systemd. dev/boot runs this."""

import re
import sys
import unittest

from history import History  # noqa: F401 (unittest finds it here)
from machine import ROOT, SERVER, Container, Emulated, set_apart
from pages import blocks, text
from spool import OldKernel, Spool  # noqa: F401 (unittest finds them here)

CLUSTER, READING = "docs/operate/cluster.md", "docs/guide/reading.md"


def fenced(page, language, word):
    """The one block of a page that is in that language and has the word."""
    block, = [block for block in re.findall(rf"^```{language}\n(.*?)^```", text(page), re.S | re.M) if word in block]
    return block


LINE = fenced(CLUSTER, "text", "fuse.clog").strip()

# A certificate of another authority. The client trusts both, so it is the server that refuses.
WRONG_KEY = """
mkdir other; (cd other; clog cluster init n1; clog cert client ca app --out app) > /dev/null
cp other/app/{cert,key}.pem /etc/clog/client/
cat other/app/ca.pem >> /etc/clog/client/ca.pem
"""
APPLICATION = """[Unit]
{}
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'echo started >> /mnt/clog/append'
[Install]
WantedBy=multi-user.target
"""


class Service(Container):
    UNIT = "clog-mount@mnt-clog.service"

    def boot(self, script):
        super().boot(f"unit={self.UNIT}\n{script}")

    def test_after_a_power_cut_an_application_waits_for_the_mount(self):
        self.write("etc/systemd/system/app.service", APPLICATION.format(f"Wants={self.UNIT}\nAfter={self.UNIT}"))
        # The process has to ask for more time than this.
        self.write(f"etc/systemd/system/{self.UNIT}.d/short.conf", "[Service]\nTimeoutStartSec=15\n")
        self.boot(SERVER + "systemctl start clogd; systemctl enable --now $unit app")
        self.boot("""
            await logged $unit event=server_lost
            since=$(property $unit InactiveExitTimestampMonotonic)
            waited() { [ "$(cut -d. -f1 /proc/uptime)" -gt $((since / 1000000 + 25)) ]; }
            await waited
            same "$(property $unit ActiveState) $(property $unit NRestarts)" "activating 0"
            [[ $(property $unit StatusText) == "waiting for a server: n1:8400"*refused* ]]
            same "$(property app ExecMainStartTimestampMonotonic)" 0
            systemctl start clogd
            await is app active
            same "$(cat /mnt/clog/log/stream)" $'started\\nstarted'
            same "$(property $unit NRestarts)" 0""")

    def test_a_wait_is_stopped_and_does_not_hold_up_an_upgrade(self):
        postinst = (ROOT / "debian/clog.postinst").read_text(encoding="utf-8")
        self.write("postinst", postinst[postinst.index("#DEBHELPER#"):])
        self.boot(SERVER + """
            waits() { [[ $(property $unit StatusText) == waiting* ]]; }
            stops() { systemctl stop $unit; is $unit inactive; same "$(property $unit Result)" success; }
            systemctl start --no-block $unit
            await waits
            timeout 60 sh -e /postinst configure 0.3.0
            stops

            systemctl start clogd $unit
            timeout 60 sh -e /postinst configure 0.3.0
            await logged $unit event=mount_continued
            exec 3> /mnt/clog/append
            systemctl stop clogd
            systemctl restart --no-block $unit
            await waits
            first=$(property $unit MainPID)
            systemctl restart --no-block $unit
            await fails test -e /proc/$first
            systemctl start clogd $unit
            echo kept >&3
            same "$(cat /mnt/clog/log/stream)" kept

            systemctl stop clogd
            systemctl restart --no-block $unit
            await waits
            stops
            fails mounted /mnt/clog""")

    def test_a_folder_whose_name_is_escaped_finds_its_settings(self):
        self.boot(SERVER + r"""
            systemctl start clogd
            for folder in /mnt/clog-prod '/mnt/a b-[c]' /mnt/by-hand; do
                install -d -o clog "$folder"
                name=$(systemd-escape --path "$folder")
                fails systemctl start "clog-mount@$name"
                systemctl stop "clog-mount@$name"
                file=/etc/clog/mount-$name.conf
                [ "$folder" != /mnt/by-hand ] || file=${file//\\/}  # the only name that 0.4.0 finds
                cp /etc/clog/mount-mnt-clog.conf "$file"
                for verb in start restart reload; do systemctl $verb "clog-mount@$name"; done
                grep -qx 'server: n1:8400' "$folder/status/config"
                same "$(property "clog-mount-settings@$name" Result)" success
            done""")

    def test_a_refused_key_fails_the_start_and_what_requires_the_mount(self):
        self.write("etc/systemd/system/app.service", APPLICATION.format(f"Requires={self.UNIT}\nAfter={self.UNIT}"))
        self.boot(SERVER + WRONG_KEY + """
            systemctl start clogd
            fails systemctl start app
            same "$(property app ExecMainStartTimestampMonotonic)" 0
            await logged $unit 'clog: n1:8400: '
            fails logged $unit event=server_lost""")


class Leader(Container):
    def test_one_of_two_units_runs_and_the_other_takes_over(self):
        for name in "ab":
            self.write(f"etc/systemd/system/{name}.service", fenced("docs/guide/locks.md", "ini", "mailer"))
        self.write("usr/local/bin/mailer", '#!/bin/sh\necho "sending $CLOG_FENCE"\nexec tail -f /dev/null\n', 0o755)
        self.boot(SERVER + """
            waits() { [[ $(clog key locks) == *waiting* ]]; }
            systemctl start clogd a
            await logged a 'sending [1-9]'
            systemctl start b
            await waits
            systemctl reload clogd
            await waits
            same "$(property a NRestarts)" 0
            fails logged b sending
            kill -9 "$(property a MainPID)"
            await logged b sending
            await waits
            same "$(pgrep -cx tail)" 1
            systemctl stop b
            same "$(property b Result)" success
            await logged a sending 2""")


class Fstab(Container):
    def test_after_a_power_cut_an_application_waits_for_the_mount(self):
        self.write("etc/systemd/system/app.service", APPLICATION.format("RequiresMountsFor=/mnt/clog"))
        self.boot(SERVER + f"echo '{LINE}' > /etc/fstab; systemctl enable app")
        self.boot("""
            await logged mnt-clog.mount event=server_lost
            same "$(property mnt-clog.mount ActiveState) $(property mnt-clog.mount TimeoutUSec)" "activating infinity"
            same "$(property app ExecMainStartTimestampMonotonic)" 0
            systemctl start clogd
            await is app active
            same "$(cat /mnt/clog/log/stream; stat -c '%U:%G %a' /mnt/clog/log/append)" $'started\\nroot:adm 664'
            systemctl stop mnt-clog.mount clogd
            systemctl start --no-block mnt-clog.mount
            await pgrep -x clog
            systemctl stop mnt-clog.mount
            await fails pgrep -x clog""")

    def test_a_line_with_a_spool_needs_no_server_at_boot(self):
        self.boot(SERVER + f"""
            echo '{LINE.replace("nofail", "nofail,spool=/var/spool/mnt-clog")}' > /etc/fstab
            systemctl daemon-reload; systemctl start clogd mnt-clog.mount
            echo one >> /mnt/clog/log/spool/app.log""")
        self.boot("""
            has_both() { [ "$(cat /mnt/clog/log/stream)" = $'one\\ntwo' ]; }
            await is mnt-clog.mount active
            echo two >> /mnt/clog/log/spool/app.log
            systemctl start clogd
            await has_both""")

    def test_a_line_with_owner_keeps_it(self):
        self.boot(SERVER + f"""
            echo '{re.sub("gid=adm", "owner=clog:adm", LINE)}' > /etc/fstab
            systemctl daemon-reload; systemctl start clogd
            for command in 'systemctl start mnt-clog.mount' 'mount /mnt/clog' 'mount -a'; do
              $command
              same "$(stat -c %U:%G /mnt/clog/log/stream)" clog:adm
              umount /mnt/clog
              await is mnt-clog.mount inactive
            done""")

    def test_drop_privileges_gives_a_working_mount_or_none(self):
        self.boot(SERVER + f"""
            echo '{LINE.replace("nofail", "nofail,drop_privileges,setuid=clog")}' > /etc/fstab
            systemctl daemon-reload; systemctl start clogd mnt-clog.mount
            mount -a
            same "$(findmnt -no SOURCE /mnt/clog)" n1:8400,n2:8400,n3:8400
            echo one >> /mnt/clog/append
            same "$(setpriv --reuid nobody --regid nogroup --clear-groups cat /mnt/clog/log/stream)" one
            process=/proc/$(pgrep -o -x clog)
            same "$(stat -c %U $process) $(grep -c '^Cap.*0000000000000000$' $process/status)" "clog 5"
            systemctl stop mnt-clog.mount
            await fails pgrep -x clog
            """ + WRONG_KEY + """
            fails systemctl start mnt-clog.mount
            fails mounted /mnt/clog""")


class Worker(Container):
    def test_a_stop_lets_the_job_finish(self):
        self.write("usr/local/bin/worker", text("examples/shell/mount_worker.bash"), 0o755)
        self.write("etc/systemd/system/resize@.service", text("examples/systemd/resize@.service"))
        self.write("usr/local/bin/resize", '#!/bin/sh\njob=$(cat); echo "began $job"; read -r _ < /run/go\n'
                   'echo "finished $job"\n', 0o755)
        self.boot("""
            systemd-sysusers --inline 'u resize -' 'm resize clog'
            printf 'data: /var/lib/clog\\nmount: /mnt/clog\\nallow-other: true\\nmode: 660\\n' > /etc/clog/clogd.yaml
            systemctl start clogd
            reader=/mnt/clog/jobs/readers/resize
            mkdir /mnt/clog/jobs $reader
            printf 'a\\nb\\n' >> /mnt/clog/jobs/lines
            echo timeout=5m > $reader/delivery  # the first use of a queue needs the right admin
            mkfifo -m 666 /run/go
            systemctl enable --now resize@1
            await logged resize@1 'began a'
            systemctl stop --no-block resize@1
            await is resize@1 deactivating
            echo > /run/go
            await is resize@1 inactive
            await logged resize@1 'finished a'
            same "$(property resize@1 Result) $(cat $reader/offset) $(cat $reader/failing)" "success 1 "
            fails logged resize@1 'began b'
            systemctl start resize@1
            await logged resize@1 'began b'
            echo > /run/go
            await grep -qx 2 $reader/offset
            systemctl stop resize@1
            same "$(property resize@1 Result)" success""")


class DropIn(Container):
    """after-clog.conf, with Debian's own units of nginx as the daemon and of rsyslog as the shipper."""

    NGINX = """user nobody nogroup; pid /run/nginx.pid; error_log stderr; events {}
        http { log_format path $uri; access_log /mnt/clog/web/buffered path; server { listen 80; return 204; } }"""
    RSYSLOG = """global(workDirectory="/var/spool")
        template(name="line" type="string" string="%msg%\\n")
        if $syslogtag == "clog" then action(type="omfile" file="/shipped" template="line")
        """
    SANDBOXED = """[Service]
        DynamicUser=yes
        SupplementaryGroups=clog
        ReadWritePaths=/mnt/clog
        PrivateNetwork=yes
        PrivateDevices=yes
        SystemCallFilter=@system-service
        ExecStart=/bin/sh -c 'echo /sandboxed >> /mnt/clog/web/lines && exec tail -f /dev/null'
        """
    MEMBER = r"""
        printf 'data: /var/lib/clog\nmount: /mnt/clog\nallow-other: yes\nmode: 660\nname: n1\npeer: 127.0.0.1:7401\n' \
          > /etc/clog/clogd.yaml
        systemctl enable --now clogd
        mkdir /mnt/clog/web
        """
    FUNCTIONS = r"""
        get() { curl -fsS -m $patience_s "http://127.0.0.1$1"; }
        shipped() { await grep -qsx "${@: -1}" /shipped; same "$(cat /shipped)" "$(printf '%s\n' "$@")"; }
        runs() { property nginx InvocationID; property rsyslog InvocationID; }
        waits() { [ "$(property "$1" SubState)" = condition ]; }
        others() { for n in 2 3; do
          systemd-run -u n$n clogd --data /var/n$n --name n$n --peer 127.0.0.1:740$n --join 127.0.0.1:7401; done; }
        """

    def setUp(self):
        super().setUp()
        self.write("etc/nginx/nginx.conf", self.NGINX)
        for folder in ("var/lib/nginx", "var/log/nginx"):
            (self.root / folder).mkdir(parents=True)
        self.write("etc/rsyslog.conf", fenced(READING, "text", "imfile") + self.RSYSLOG)
        self.write("etc/systemd/system/app.service", self.SANDBOXED)
        (_, recipe), = blocks(CLUSTER, "Units that use the mount")
        self.boot("\n".join(recipe.replace("nginx", unit) for unit in ("nginx", "rsyslog", "app")) + f"""
            sed -i '/^Environment=/c {fenced(READING, "ini", "CLOG_WAIT_FOR").strip()}' \\
              /etc/systemd/system/rsyslog.service.d/after-clog.conf""")

    def boot(self, script):
        super().boot(self.FUNCTIONS + script)

    def test_after_a_power_cut_the_daemon_starts_at_once_and_the_shipper_waits_for_a_majority(self):
        self.boot(self.MEMBER + """
            voters() { [ "$(cat /mnt/clog/cluster/*/role | grep -c voter)" = 3 ]; }
            others
            await voters
            systemctl enable --now nginx rsyslog
            get /before
            shipped /before
            systemctl stop syslog.socket rsyslog  # it saves its position
            echo /last >> /mnt/clog/web/lines  # no later entry tells a restarted member that it is committed""")
        self.boot("""
            await is nginx active
            await logged rsyslog 'Starting'
            fails ls /mnt/clog/web/parts
            waits rsyslog
            get /without-majority
            others
            await is rsyslog active
            shipped /before /last /without-majority
            fails grep -i 'ordering cycle' <(journalctl -b)""")

    def survive(self, unit, start):
        self.boot(f"unit={unit}\n{start}" + """
            systemctl enable --now nginx rsyslog
            before=$(runs)
            systemctl reload $unit
            await logged $unit event=mount_continued
            get /reloaded
            shipped /reloaded
            systemctl restart $unit
            get /restarted
            shipped /reloaded /restarted
            kill -9 "$(property $unit MainPID)"
            await logged $unit event=mount_continued 3
            get /crashed
            shipped /reloaded /restarted /crashed
            same "$(runs)" "$before"

            systemctl stop $unit
            for user in nginx rsyslog; do await waits $user; done
            fails grep -i 'not connected' <(journalctl -b)
            systemctl start $unit
            for user in nginx rsyslog; do await is $user active; done
            get /reopened
            shipped /reloaded /restarted /crashed /reopened""")

    def test_they_outlive_a_reload_a_restart_and_a_crash_and_wait_out_a_stop(self):
        self.survive("clogd", self.MEMBER)

    def test_the_same_file_serves_a_client(self):
        self.survive("clog-mount@mnt-clog", SERVER + "systemctl start clogd $unit; mkdir /mnt/clog/web")

    def lose_the_mount(self, unit, start):
        self.boot(f"unit={unit}\n{start}" + """
            # A mount that systemd has not stored is lost, as every mount is in a crash on Linux before 6.9.
            mkdir /etc/systemd/system/$unit.service.d
            printf '[Service]\nFileDescriptorStoreMax=0\n' > /etc/systemd/system/$unit.service.d/store.conf
            systemctl daemon-reload
            systemctl stop $unit; systemctl start $unit
            systemctl start nginx
            first=$(property nginx InvocationID)
            kill -9 "$(property $unit MainPID)"
            await renewed nginx $first
            get /crashed
            await grep -qx /crashed /mnt/clog/web/stream
            is app inactive""")

    def test_a_daemon_is_restarted_if_a_crash_ends_the_mount(self):
        self.lose_the_mount("clogd", self.MEMBER)

    def test_a_daemon_is_restarted_if_a_crash_ends_the_mount_of_a_client(self):
        self.lose_the_mount("clog-mount@mnt-clog", SERVER + "systemctl start clogd $unit; mkdir /mnt/clog/web")

    def test_names_with_an_escape_are_stopped_and_restarted_too(self):
        self.write("etc/systemd/system/site@.service", """[Service]
            ExecStart=/bin/tail -f /dev/null
            ExecStop=/bin/sh -c 'echo %I >> /mnt/bus-stop/append'""")
        self.boot(SERVER + r"""
            unit='clog-mount@mnt-bus\x2dstop' site='site@my\x2dshop'
            install -d -o clog /mnt/bus-stop
            cp /etc/clog/mount-mnt-clog.conf '/etc/clog/mount-mnt-bus\x2dstop.conf'
            mkdir /etc/systemd/system/site@.service.d
            sed 's|mnt-clog|mnt-bus\\x2dstop|g; s|/mnt/clog|/mnt/bus-stop|' \
              /usr/share/doc/clog/examples/after-clog.conf > /etc/systemd/system/site@.service.d/after-clog.conf
            systemctl start clogd "$unit" "$site"
            first=$(property "$site" InvocationID)
            systemctl restart "$unit"
            kept "$site" $first

            systemctl stop "$unit"
            await waits "$site"
            systemctl start "$unit"
            await is "$site" active
            same "$(cat /mnt/bus-stop/log/stream)" my-shop

            second=$(property "$site" InvocationID)
            echo OPTIONS=--read-only >> '/etc/clog/mount-mnt-bus\x2dstop.conf'  # that takes a new mount
            systemctl restart "$unit"
            await logged "$unit" event=mount_not_continued
            await renewed "$site" $second""")

    def test_a_unit_that_has_just_found_the_new_mount_is_not_restarted(self):
        self.boot(self.MEMBER + r"""
            systemctl start app
            systemctl stop clogd
            await waits app
            sed -i '/^ExecStartPost=/i ExecStartPost=+/bin/cat /run/go' /lib/systemd/system/clogd.service
            mkfifo /run/go
            systemctl daemon-reload
            systemctl start --no-block clogd
            await is app active
            first=$(property app InvocationID)
            echo > /run/go
            await is clogd active
            kept app $first""")

    def test_a_sandboxed_unit_waits_for_a_stopped_member_and_does_not_start_it(self):
        self.boot(self.MEMBER + """
            systemctl stop clogd
            systemctl start --no-block app nginx
            for unit in app nginx; do await logged $unit 'waiting for clog: .*/mnt/clog/status'; done
            is clogd inactive
            systemctl stop nginx
            same "$(property nginx ControlPID) $(property nginx ExecMainPID)" "0 0"
            systemctl start clogd nginx
            await grep -qx /sandboxed /mnt/clog/web/stream
            sed -i /^PartOf=/d /etc/systemd/system/app.service.d/after-clog.conf
            systemctl daemon-reload
            systemctl stop nginx clogd; systemctl start clogd
            is nginx inactive
            nsenter -m -t "$(property app MainPID)" sh -c 'echo /reopened >> /mnt/clog/web/lines'
            same "$(cat /mnt/clog/web/stream)" $'/sandboxed\\n/reopened'""")

    def shut_down(self, start):
        # It holds no file open, and is slow enough for systemd to stop everything that need not wait for it.
        self.write("etc/systemd/system/app.service", """[Service]
            ExecStart=/bin/tail -f /dev/null
            ExecStop=/bin/sh -c 'while systemctl list-jobs --no-legend | grep -v app.service | grep -q running; \\
              do sleep 0.2; done; echo /goodbye >> /mnt/clog/web/lines'""")
        self.write("etc/systemd/system/down.target", "[Unit]\nDefaultDependencies=no\n"
                   "Requires=shutdown.target umount.target\nAfter=shutdown.target umount.target\n")
        self.write("etc/systemd/system/script.service.d/stay.conf",
                   "[Unit]\nDefaultDependencies=no\nAfter=basic.target\n")
        self.boot(start + """
            systemctl start app
            systemctl start down.target  # a shutdown that spares this script
            is clogd inactive""")
        self.boot("""
            systemctl start clogd app
            same "$(cat /mnt/clog/web/stream)" /goodbye""")

    def test_a_unit_can_still_write_when_a_stop_of_the_member_stops_it(self):
        self.write("etc/systemd/system/app.service", """[Service]
            ExecStart=/bin/tail -f /dev/null
            ExecStop=/bin/sh -c 'echo /goodbye >> /mnt/clog/web/buffered'""")
        self.boot(self.MEMBER + """
            systemctl start app
            systemctl stop clogd
            await waits app
            is nginx inactive
            systemctl start clogd
            await is app active
            same "$(cat /mnt/clog/web/stream)" /goodbye""")

    def test_at_shutdown_a_unit_stops_before_the_member(self):
        self.shut_down(self.MEMBER)

    def test_at_shutdown_a_unit_stops_before_a_mount_from_fstab(self):
        self.shut_down(SERVER + f"""
            echo '{LINE}' > /etc/fstab
            systemctl daemon-reload; systemctl start clogd mnt-clog.mount
            mkdir /mnt/clog/web""")


class Automount(Emulated):
    def test_an_idle_mount_goes_and_comes_back(self):
        self.write("etc/fstab", "127.0.0.1:8400 /mnt/clog fuse.clog "
                   "_netdev,x-systemd.automount,x-systemd.idle-timeout=5 0 0\n")
        self.boot("""
            systemd-run clogd --data /run/data --grpc 127.0.0.1:8400
            systemctl start remote-fs.target
            fails mounted /mnt/clog
            exec 3> /mnt/clog/append
            cat /mnt/clog/log/stream
            echo one >&3
            await pgrep -x clog-inotify
            kill -USR2 "$(pgrep -o -x clog)"
            continued() { journalctl -b -t clog | grep event=mount_continued; }
            await continued
            echo two >&3
            exec 3>&-
            await fails mounted /mnt/clog
            await fails pgrep -x 'clog|clog-inotify'
            same "$(cat /mnt/clog/log/stream)" $'one\\ntwo'
            await fails mounted /mnt/clog""")


if __name__ == "__main__":
    set_apart()
    result = unittest.main(exit=False, verbosity=2, catchbreak=True).result
    failed = len(result.failures) + len(result.errors)
    print(f"{result.testsRun - failed - len(result.skipped)} passed, {failed} failed")
    sys.exit(failed > 0)
