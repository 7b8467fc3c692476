# Alerts for clog. severity: critical (appends fail, or soon will), warning (one more fault, and they fail; or it can wait until
# morning). `manual` names the section of the manual that helps. clog.tests.yml has a test for each: promtool test rules.
groups:
  - name: clog
    rules:
      - alert: ClogNoLeader
        expr: max by (cluster) (clog_has_leader) == 0
        for: 3s # an election takes one or two
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no leader"
          description: >-
            Appends wait for one, and fail after 10 s. A majority of the voters must run and reach each other. Reads go on.
          manual: docs/operate/disasters.md#lost-majority

      - alert: ClogMemberDown
        expr: up{job="clog"} == 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: >-
            The member has ended, its machine is down, or Prometheus cannot reach it. The last event of its log says why it ended:
            `failed` means that its disk did.
          manual: docs/operate/cluster.md#trouble

      - alert: ClogPeerDown
        expr: clog_peer_up == 0 and on (cluster, instance) clog_is_leader == 1
        labels: {severity: warning}
        annotations:
          summary: "The leader does not hear {{ $labels.peer }}"
          description: >-
            {{ $labels.peer }} has ended, or {{ $labels.instance }} and it cannot reach each other. The event `peer_unreachable`
            there says why.
          manual: docs/operate/cluster.md#trouble

      - alert: ClogCutOff
        expr: clog_has_leader == 0 and on (cluster) max by (cluster) (clog_has_leader) == 1
        for: 3s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not hear the leader"
          description: >-
            The others have one. Appends through this member fail after 10 s, and it shows nothing new. Its events
            `peer_unreachable` say why.
          manual: docs/operate/cluster.md#trouble

      - alert: ClogRestarts
        expr: changes(clog_start_time_seconds[10m]) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} starts again and again"
          description: "{{ $value }} times in 10 minutes. The last events before each start say why."
          manual: docs/operate/cluster.md#trouble

      - alert: ClogAppendsFail
        expr: >-
          sum by (cluster, instance, reason)
          (increase(clog_append_errors_total{reason=~"no_leader|disk_full|damage|unknown|other"}[1m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Appends through {{ $labels.instance }} fail: {{ $labels.reason }}"
          description: "{{ $value | humanize }} in the last minute. `unknown` ones may yet be found in the log."
          manual: docs/reference/errors.md

      - alert: ClogAppendsSlow
        expr: >-
          histogram_quantile(0.99, sum by (cluster, instance, le) (rate(clog_append_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Appends through {{ $labels.instance }} are slow"
          description: >-
            One in 100 takes more than {{ $value | humanizeDuration }}. clog_append_stage_seconds of the leader says what that time
            goes to: its queue, its disk, or the quorum (the network, and the others' disks).
          manual: docs/operate/monitoring.md#slow-appends

      - alert: ClogPeerBehind
        expr: >-
          clog_peer_lag_entries > 1000 and on (cluster, instance, peer) clog_peer_up == 1
          and on (cluster, instance) clog_is_leader == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} is behind"
          description: >-
            It lacks {{ $value | humanize }} entries, and cannot replace a member that is lost. A new member catches up; an old one
            has a slow disk or network.
          manual: docs/reference/health.md

      - alert: ClogManyLogs
        expr: max by (cluster) (clog_logs) > 9000
        labels: {severity: warning}
        annotations:
          summary: "The cluster has {{ $value }} logs, and refuses new ones past 10,000"
          description: "Remove logs that are not needed, or start a second cluster."
          manual: docs/operate/monitoring.md#logs

      - alert: ClogLogNearCap
        expr: max by (cluster, log) (clog_log_cap_used_ratio) >= 0.8 < 1
        labels: {severity: warning}
        annotations:
          summary: "The log {{ $labels.log }} has {{ $value | humanizePercentage }} of its cap"
          description: "Look for a runaway writer, or a stopped reader with keep. Then trim the log, or raise the cap."
          manual: docs/operate/disks.md#caps

      - alert: ClogLogAtCap
        expr: max by (cluster, log) (clog_log_cap_used_ratio) >= 1
        labels: {severity: critical}
        annotations:
          summary: "The log {{ $labels.log }} has reached its cap, and refuses appends"
          description: "Trim the log, let its readers with keep catch up, or raise the cap. Other logs are not affected."
          manual: docs/operate/disks.md#caps

      - alert: ClogDiskFills
        expr: >-
          predict_linear(clog_disk_free_bytes[1h], 8 * 3600) < clog_disk_reserved_bytes
          and clog_disk_free_bytes < 0.4 * clog_disk_size_bytes
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within 8 hours"
          description: "As it fills now. Trim the log, set a retention, or give it a larger disk."
          manual: docs/operate/disks.md#disk-space

      - alert: ClogDiskFull
        expr: clog_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no room for records"
          description: >-
            Its own disk is full, or those of a majority: then appends are refused. Trims and settings still find room.
          manual: docs/operate/disks.md#full-disk

      - alert: ClogDamage
        expr: >-
          increase(clog_events_total{event=~"corrupt_read|entry_damaged|log_damaged|file_damaged|file_repaired"}[1h]) > 0
          or (clog_events_total{event=~"corrupt_read|entry_damaged|log_damaged|file_damaged|file_repaired"} > 0
          unless clog_events_total offset 1h > 0)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found damage in its log"
          description: >-
            Nothing wrong was served. It is repaired from another member, which the event `log_mended` tells. A disk that does this
            twice should be replaced.
          manual: docs/operate/disks.md#damage

      - alert: ClogDamaged
        expr: clog_health{state="damaged"} == 1
        for: 1m # a repair from another member takes seconds
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot repair its damage"
          description: "No other member has given it the data. The damaged records answer with an I/O error there."
          manual: docs/operate/disks.md#damage

      - alert: ClogScrubLate
        expr: time() - clog_scrub_timestamp_seconds > 7 * 86400 and time() - clog_start_time_seconds > 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not checked all its files for a week"
          description: "The scrub cannot read some of them, or the data is too large for its pace. Damage may go unnoticed."
          manual: docs/reference/storage.md#the-scrub

      - alert: ClogStalled
        expr: clog_health{state="stalled"} == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} makes no progress"
          description: "Its disk hangs, or entries do not reach it. Appends through it fail; `status/health` there names the cause."
          manual: docs/operate/disks.md#hung-or-slow-disk

      - alert: ClogCatchingUp
        expr: clog_health{state="catching_up"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has been catching up for 10 minutes"
          description: "Until it is done, appends through it wait, and no other member may be stopped."
          manual: docs/reference/health.md

      - alert: ClogClockFar
        expr: clog_clock_ahead_seconds != 0
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is wrong"
          description: "By {{ $value | humanizeDuration }}, compared with a majority's. The member does not lead until it is right."
          manual: docs/operate/disasters.md#clocks

      - alert: ClogCertificateEnds
        expr: clog_certificate_seconds and on (cluster, instance) clog_health{state="certificate"}
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} ends soon"
          description: "In {{ $value | humanizeDuration }}. After that the others refuse the member."
          manual: docs/operate/cluster.md#certificates

      - alert: ClogTokenEnds
        expr: min by (cluster) (clog_token_seconds) < 7 * 86400
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "A token of cluster {{ $labels.cluster }} ends soon"
          description: "In {{ $value | humanizeDuration }}. Then who uses it is refused. `clog token list` says which one it is."
          manual: docs/operate/access.md#issue-and-revoke-a-token

      - alert: ClogUnhealthy
        expr: clog_health{state!~"ok|no_leader|full|clock_far|certificate|damaged|stalled|catching_up|voter_behind"} == 1
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not well: {{ $labels.state }}"
          description: "`status/health` in its mount, or /readyz, has a sentence that says more."
          manual: docs/reference/health.md

      - alert: ClogConnectionsRefused
        expr: sum by (cluster, instance, interface, reason) (rate(clog_refused_connections_total[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses connections: {{ $labels.interface }}, {{ $labels.reason }}"
          description: "{{ $value | humanize }} a second. The events `rpc_refused`, `kafka_refused` and `peer_refused` say whose."
          manual: docs/reference/limits.md

      - alert: ClogKafkaBrokerUnusable
        expr: increase(clog_events_total{event="kafka_broker_unusable"}[10m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot send Kafka's clients to one of the members"
          description: "While that member leads, they wait. The event `kafka_broker_unusable` names it, and the cause."
          manual: docs/operate/monitoring.md#kafka

      - alert: ClogEventsLost
        expr: increase(clog_lost_events_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its events"
          description: "{{ $value | humanize }} were lost in 10 minutes: what reads its stderr is slow, or has no room."
          manual: docs/operate/monitoring.md#lost-events

      # A skip by hand does not count here.
      - alert: ClogRecordsSkipped
        expr: max by (cluster) (increase(clog_skipped_records_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Readers of cluster {{ $labels.cluster }} have lost records"
          description: >-
            A trim or retention took about {{ $value | humanize }} in 10 minutes before they were handled. The event
            `records_skipped` names the readers. For `clog.redrive` they were dead letters that nobody had sent back.
          manual: docs/operate/monitoring.md#readers

      - alert: ClogDeadLetters
        expr: sum by (cluster) (increase(clog_dead_letters_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Workers of cluster {{ $labels.cluster }} have given up on records"
          description: >-
            About {{ $value | humanize }} went to a dead-letter log in 10 minutes. `clog reader list --all` shows whose
            they are, and each one's header `clog.reason` says why. Fix the cause, then use `clog reader redrive`.
          manual: docs/operate/monitoring.md#readers

      # At most one of the next three fires for a reader. Only the leader reports workers, and a worker has a gap
      # between two takes, so these rules look back a few minutes.
      - alert: ClogReaderStuck
        expr: >-
          min by (cluster, log, reader) (clog_reader_lag_records{reader!="clog.redrive"}) > 0
          and max by (cluster, log, reader) (changes(clog_reader_progress_records[5m])) == 0
          unless max by (cluster, log, reader) (clog_reader_paused) == 1
          unless max by (cluster, log, reader) (max_over_time(clog_reader_age_seconds[5m])) == 0
          unless (
            min by (cluster, log, reader) (clog_reader_failing_records) > 0
            and max by (cluster, log, reader) (max_over_time(clog_reader_workers[5m])) > 0
          )
        for: 25m
        labels: {severity: warning}
        annotations:
          summary: "Reader {{ $labels.reader }} of log {{ $labels.log }} makes no progress"
          description: >-
            {{ $value | humanize }} records wait, and none was handled in 25 minutes. If `clog reader list` shows no
            workers, start one. Otherwise `clog reader holders` names the process that hangs.
          manual: docs/operate/monitoring.md#readers

      # A job that is scheduled for later holds the reader's offset back, so the offset says nothing about such a
      # queue. It is well as long as some of its failed jobs get done.
      - alert: ClogJobsFailing
        expr: >-
          min by (cluster, log, reader) (clog_reader_failing_records) > 0
          and max by (cluster, log, reader) (changes(clog_reader_offset[5m])) == 0
          and max by (cluster, log, reader) (max_over_time(clog_reader_workers[5m])) > 0
          unless max by (cluster, log, reader) (clog_reader_paused) == 1
          unless (
            max by (cluster, log, reader) (clog_reader_waiting_records - clog_reader_failing_records) > 0
            and max by (cluster, log, reader) (resets(clog_reader_failing_records[5m])) > 0
          )
        for: 25m
        labels: {severity: warning}
        annotations:
          summary: "Jobs of reader {{ $labels.reader }} of log {{ $labels.log }} keep failing"
          description: >-
            {{ $value | humanize }} have failed, and the oldest job has not finished in 25 minutes. `clog reader failing`
            says why. Skip a job that can never succeed. In an outage skip nothing: the jobs are retried.
          manual: docs/operate/monitoring.md#readers

      - alert: ClogReaderPaused
        expr: min by (cluster, log, reader) (clog_reader_paused) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Reader {{ $labels.reader }} of log {{ $labels.log }} has been paused for an hour"
          description: "It hands out nothing until `clog reader resume`. Retention goes on, unless the reader has `keep`."
          manual: docs/operate/monitoring.md#readers
