"""clog-history.service and its timer, with the packaged configuration. See boot.py."""

from machine import SERVER, Container
from pages import blocks

# --now, because a file of today's records is not finished.
CONFIGURE = """
unit=clog-history
sed 's/^#OPTIONS/OPTIONS/' /usr/share/doc/clog/examples/history.conf > /etc/clog/history.conf
install -d -o clog /srv/clog-history
saved() { find /srv/clog-history -path "*/$1/*.zst" | sort | xargs -rd '\\n' zstd -dc; }
"""


class History(Container):
    def test_the_manuals_steps_make_retention_wait_and_start_the_timer(self):
        (_, steps), = blocks("docs/operate/history.md", "Save every hour")
        self.boot(f"""
            cp /usr/share/doc/clog/examples/clogd.yaml /etc/clog/
            systemctl start clogd
            {steps}
            same "$(cat /mnt/clog/log/readers/clog.history/keep) $(systemctl is-active clog-history.timer)" '1 active'
            """)

    def test_a_member_saves_into_a_folder_when_the_timer_has_missed_a_run(self):
        self.boot(CONFIGURE + """
            cp /usr/share/doc/clog/examples/clogd.yaml /etc/clog/
            systemctl start clogd
            mkdir /mnt/clog/web
            echo one >> /mnt/clog/append; echo two >> /mnt/clog/web/append

            mv /srv/clog-history /srv/away
            fails systemctl start $unit
            mv /srv/away /srv/clog-history

            mkdir -p /var/lib/systemd/timers
            touch -d yesterday /var/lib/systemd/timers/stamp-$unit.timer
            systemctl enable --now $unit.timer
            await is $unit inactive
            same "$(saved log) $(saved web)" 'one two'""")

    def test_a_client_saves_through_rclone(self):
        self.write("etc/clog/rclone.conf", "[store]\ntype = webdav\nurl = http://127.0.0.1:8900\n")
        self.boot(SERVER + CONFIGURE + """
            systemctl start clogd
            for log in web other; do clog log create $log; echo $log | clog append --log $log; done
            systemd-run rclone serve webdav --addr 127.0.0.1:8900 /srv/clog-history
            await curl -fso /dev/null http://127.0.0.1:8900
            sed -i 's/^#CLOG_SERVER/CLOG_SERVER/; s/^#CLOG_TLS/CLOG_TLS/; s/^PLACE=.*/PLACE="rclone:store:old logs"/
                    s/^LOGS=.*/LOGS=log w*/' /etc/clog/history.conf
            systemctl start $unit
            same "$(saved 'old logs/web') $(saved other)" 'web '""")
