# Alerts for clog. 'critical' means that appends fail, or soon will. 'warning' means that one more fault would make them
# fail, or that the problem can wait until morning. The annotation 'manual' names the section that says what to do.
# After a change, run: promtool test rules clog.tests.yml
groups:
  - name: clog
    rules:
      - alert: ClogNoLeader
        expr: max by (cluster) (clog_has_leader) == 0
        for: 3s # an election takes one or two seconds
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no leader"
          description: >-
            Appends wait for a leader, and fail after 10 s. Check that a majority of the voters is running and
            connected. Stored records can still be read.
          manual: docs/operate/disasters.md#lost-majority

      - alert: ClogMemberDown
        expr: up{job="clog"} == 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: >-
            clogd has stopped, its machine is down, or Prometheus cannot reach it. Read its last event; `failed` usually
            means a disk error.
          manual: docs/operate/trouble.md#members

      - alert: ClogPeerDown
        expr: clog_peer_up == 0 and on (cluster, instance) clog_is_leader == 1
        labels: {severity: warning}
        annotations:
          summary: "The leader cannot reach {{ $labels.peer }}"
          description: >-
            {{ $labels.peer }} has stopped, or is cut off from {{ $labels.instance }}. The leader's event
            `peer_unreachable` gives the cause.
          manual: docs/operate/trouble.md#members

      - alert: ClogCutOff
        expr: clog_has_leader == 0 and on (cluster) max by (cluster) (clog_has_leader) == 1
        for: 3s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the leader"
          description: >-
            Other members have a leader. Appends through this member fail after 10 s, and it receives no new records.
            Its event `peer_unreachable` gives the cause.
          manual: docs/operate/trouble.md#members

      - alert: ClogRestarts
        expr: changes(clog_start_time_seconds[10m]) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps restarting"
          description: >-
            It has restarted {{ $value }} times in 10 minutes. Read the last events before each restart.
          manual: docs/operate/trouble.md#members

      - alert: ClogAppendsFail
        expr: >-
          sum by (cluster, instance, reason)
          (increase(clog_append_errors_total{reason=~"no_leader|disk_full|damage|unknown|other"}[1m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Appends through {{ $labels.instance }} are failing: {{ $labels.reason }}"
          description: >-
            {{ $value | humanize }} failed in the last minute. If the reason is `unknown`, the records may still have
            been appended.
          manual: docs/reference/errors.md

      - alert: ClogBufferedLinesWait
        expr: clog_buffered_age_seconds > 30
        labels: {severity: critical}
        annotations:
          summary: "Lines have waited {{ $value | humanizeDuration }} in the memory of {{ $labels.instance }}"
          description: >-
            Programs have written them to `buffered`, and the cluster cannot store them: it has no majority, or a disk
            or a log is full. Do not stop this process, because that would lose them. `clog status` shows how many wait.
          manual: docs/reference/mount.md#buffered

      - alert: ClogBufferedLinesLost
        expr: increase(clog_buffered_lost_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} may have lost lines that were written to `buffered`"
          description: The event `buffered_lost` names the log and the cause.
          manual: docs/reference/mount.md#buffered

      - alert: ClogSpoolLinesWait
        expr: clog_spool_age_seconds > 60
        for: 30s # after a start, old lines take a moment to be sent
        labels: {severity: warning}
        annotations:
          summary: "Lines have waited {{ $value | humanizeDuration }} in the spool of {{ $labels.instance }}"
          description: >-
            Programs have written them to `spool/`. The cluster is unreachable, cannot store them, or is slower than the
            programs. The oldest lines are dropped once the spool's disk is nearly full, or at `--spool-size` if set.
            `status/spool` in the mount shows how much waits.
          manual: docs/reference/mount.md#spool

      - alert: ClogSpoolLinesHeld
        expr: clog_spool_held_bytes > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The spool of {{ $labels.instance }} holds {{ $value | humanize1024 }}B that it may not send"
          description: >-
            The lines are for a log that was removed or restored (run `clog spool send`), or their writer has lost the
            right `produce`. The event `spool_held` gives the cause.
          manual: docs/reference/mount.md#spool

      # A spool can overflow while its process is stopped. The counter is then above 0 from its first sample on.
      - alert: ClogSpoolLinesLost
        expr: >-
          increase(clog_spool_lost_total[10m]) > 0
          or (clog_spool_lost_total > 0 unless clog_spool_lost_total offset 10m > 0)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has dropped lines that were written to `spool/`"
          description: >-
            Its spool was full. The event `spool_lost` names the limit, and a record with the header `clog.lost` in the
            log says how much is missing.
          manual: docs/reference/mount.md#spool

      - alert: ClogAppendsSlow
        expr: >-
          histogram_quantile(0.99, sum by (cluster, instance, le) (rate(clog_append_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Appends through {{ $labels.instance }} are slow"
          description: >-
            The 99th percentile is {{ $value | humanizeDuration }}. The leader's clog_append_stage_seconds shows where
            the time goes: its queue, its disk, or the quorum (the network and the followers' disks).
          manual: docs/operate/monitoring.md#slow-appends

      - alert: ClogPeerBehind
        expr: >-
          clog_peer_lag_entries > 1000 and on (cluster, instance, peer) clog_peer_up == 1
          and on (cluster, instance) clog_is_leader == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} is behind the leader"
          description: >-
            It is {{ $value | humanize }} entries behind, so it cannot stand in for a failed member. This is normal for
            a new member; otherwise check its disk and network.
          manual: docs/reference/health.md

      - alert: ClogManyLogs
        expr: max by (cluster) (clog_logs) > 9000
        labels: {severity: warning}
        annotations:
          summary: "The cluster has {{ $value }} logs, and the limit is 10,000"
          description: >-
            Remove logs that you do not need, or start a second cluster.
          manual: docs/operate/monitoring.md#logs

      - alert: ClogLogNearCap
        expr: max by (cluster, log) (clog_log_cap_used_ratio) >= 0.8 < 1
        labels: {severity: warning}
        annotations:
          summary: "The log {{ $labels.log }} is at {{ $value | humanizePercentage }} of its cap"
          description: >-
            Look for a runaway writer, or a stopped reader with `keep`. Then trim the log, or raise the cap.
          manual: docs/operate/disks.md#caps

      - alert: ClogLogAtCap
        expr: max by (cluster, log) (clog_log_cap_used_ratio) >= 1
        labels: {severity: critical}
        annotations:
          summary: "The log {{ $labels.log }} has reached its cap, and refuses appends"
          description: >-
            Trim the log, let its readers with `keep` catch up, or raise the cap. Other logs are not affected.
          manual: docs/operate/disks.md#caps

      - alert: ClogReaderFillsSpace
        expr: max by (cluster, log, reader) (clog_reader_excess_urgent) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Reader {{ $labels.reader }} of log {{ $labels.log }} stops retention, and space is running out"
          description: >-
            The reader has `keep` and an unfinished record, so all later records stay and fill the log's cap or a disk.
            `clog status` names the record, and its due time if it waits.
          manual: docs/operate/disks.md#readers-that-keep-space

      - alert: ClogDiskFills
        expr: >-
          predict_linear(clog_disk_free_bytes[1h], 8 * 3600) < clog_disk_reserved_bytes
          and clog_disk_free_bytes < 0.4 * clog_disk_size_bytes
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within 8 hours"
          description: >-
            This assumes the rate of the last hour. Trim logs, set a retention, or move to a larger disk.
          manual: docs/operate/disks.md#disk-space

      - alert: ClogDiskFull
        expr: clog_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no disk space for records"
          description: >-
            Its own disk is full, or the disks of a majority are. In the second case all appends fail. Trim logs to free
            space; that works on a full disk.
          manual: docs/operate/disks.md#full-disk

      - alert: ClogDamage
        expr: >-
          increase(clog_events_total{event=~"corrupt_read|entry_damaged|log_damaged|file_damaged|file_repaired"}[1h]) > 0
          or (clog_events_total{event=~"corrupt_read|entry_damaged|log_damaged|file_damaged|file_repaired"} > 0
          unless clog_events_total offset 1h > 0)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found corrupt data on its disk"
          description: >-
            No corrupt record was served. The member repairs the data from another member, and then logs `log_mended`.
            Replace the disk if this happens twice.
          manual: docs/operate/disks.md#damage

      - alert: ClogDamaged
        expr: clog_health{state="damaged"} == 1
        for: 1m # a repair from another member takes seconds
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot repair corrupt data"
          description: >-
            No other member has supplied a good copy. Reads of the affected records fail at this member with an I/O
            error.
          manual: docs/operate/disks.md#damage

      - alert: ClogScrubLate
        expr: time() - clog_scrub_timestamp_seconds > 7 * 86400 and time() - clog_start_time_seconds > 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not checked all its files for a week"
          description: >-
            The background check cannot read some files, or cannot keep up with the amount of data. Corruption may go
            unnoticed.
          manual: docs/reference/storage.md#the-scrub

      - alert: ClogStalled
        expr: clog_health{state="stalled"} == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is stalled"
          description: >-
            Its disk is hanging, or it receives no entries from the leader, so appends through it fail. Its
            `status/health` gives the cause.
          manual: docs/operate/disks.md#hung-or-slow-disk

      - alert: ClogStray
        expr: clog_health{state="stray"} == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is a cluster of its own"
          description: >-
            Another cluster counts it as a member, so it refuses appends and reads. It has probably lost its disk, or
            was restored beside the others. It stays so until you act.
          manual: docs/reference/health.md#stray-members

      - alert: ClogCatchingUp
        expr: clog_health{state="catching_up"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has been catching up for 10 minutes"
          description: >-
            Appends through it wait until it has caught up. Do not stop another member meanwhile.
          manual: docs/reference/health.md

      - alert: ClogClockFar
        expr: clog_clock_ahead_seconds != 0
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is wrong"
          description: >-
            It differs from the majority's by {{ $value | humanizeDuration }}. The member avoids leading until you
            correct it.
          manual: docs/operate/disasters.md#clocks

      - alert: ClogCertificateEnds
        expr: clog_certificate_seconds and on (cluster, instance) clog_health{state="certificate"}
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires soon"
          description: >-
            It expires in {{ $value | humanizeDuration }}, and other members will then refuse this one. Renew it with
            `clog cert renew`.
          manual: docs/operate/cluster.md#certificates

      - alert: ClogTokenEnds
        expr: min by (cluster) (clog_token_seconds) < 7 * 86400
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "A token of cluster {{ $labels.cluster }} expires soon"
          description: >-
            It expires in {{ $value | humanizeDuration }}, and its clients will then be refused. `clog token list` shows
            which token it is.
          manual: docs/operate/access.md#issue-and-revoke-a-token

      - alert: ClogUnhealthy
        expr: clog_health{state!~"ok|no_leader|full|clock_far|certificate|damaged|stalled|stray|catching_up|voter_behind"} == 1
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is unhealthy: {{ $labels.state }}"
          description: >-
            For details, read `status/health` in its mount, or /readyz.
          manual: docs/reference/health.md

      - alert: ClogConnectionsRefused
        expr: sum by (cluster, instance, interface, reason) (rate(clog_refused_connections_total[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is refusing connections: {{ $labels.interface }}, {{ $labels.reason }}"
          description: >-
            It refuses {{ $value | humanize }} per second. The events `rpc_refused`, `kafka_refused` and `peer_refused`
            name the clients.
          manual: docs/reference/limits.md

      - alert: ClogLimitReached
        expr: rate(clog_limit_refusals_total[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps refusing requests at the limit of {{ $labels.pool }}"
          description: >-
            The event `limit_reached` names the limit and the principal that uses the most of it.
          manual: docs/operate/monitoring.md#limits

      - alert: ClogIdsFill
        expr: max by (cluster) (clog_ids) > 0.8 * min by (cluster) (clog_ids_max)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The window has {{ $value | humanize }} append ids, which is near their limit"
          description: >-
            At the limit, appends with new ids are refused. Send more records with each id, or shorten the window.
          manual: docs/operate/monitoring.md#limits

      - alert: ClogKafkaBrokerUnusable
        expr: increase(clog_events_total{event="kafka_broker_unusable"}[10m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports a member that Kafka clients cannot use"
          description: >-
            Kafka clients stall while that member is the leader. The event `kafka_broker_unusable` names the member and
            the cause.
          manual: docs/operate/monitoring.md#kafka

      - alert: ClogEventsLost
        expr: increase(clog_lost_events_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its events"
          description: >-
            {{ $value | humanize }} events were dropped in 10 minutes. The program that reads its stderr is too slow, or
            out of disk space.
          manual: docs/operate/monitoring.md#events

      # A skip by hand does not count here.
      - alert: ClogRecordsSkipped
        expr: max by (cluster) (increase(clog_skipped_records_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Readers of cluster {{ $labels.cluster }} have lost records"
          description: >-
            A trim or retention removed about {{ $value | humanize }} records in 10 minutes before they were handled.
            The event `records_skipped` names the readers. If it names `clog.redrive`, the records were dead letters.
          manual: docs/operate/monitoring.md#readers

      - alert: ClogDeadLetters
        expr: sum by (cluster) (increase(clog_dead_letters_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Workers of cluster {{ $labels.cluster }} have given up on records"
          description: >-
            About {{ $value | humanize }} records became dead letters in 10 minutes. `clog reader list --all` shows
            their readers, and each record's header `clog.reason` says why it failed. Fix the cause, then run `clog
            reader redrive`.
          manual: docs/operate/monitoring.md#readers

      # At most one of the next three fires for a reader. Only the leader reports workers, and a worker has a gap
      # between two takes, so these rules look back a few minutes.
      #
      # The same job keeps failing, or jobs fail while the oldest one does not finish. A job that is scheduled for
      # later holds the reader's offset back, so the second test leaves such a queue out. If the leader does not report
      # scheduled jobs, the queue counts as healthy while some of its failed jobs succeed.
      - alert: ClogJobsFailing
        expr: >-
          min by (cluster, log, reader) (clog_reader_failing_records) > 0
          and max by (cluster, log, reader) (max_over_time(clog_reader_workers[5m])) > 0
          and (
            max by (cluster, log, reader) (changes(clog_reader_failing_offset[5m])) == 0
            or (
              max by (cluster, log, reader) (changes(clog_reader_offset[5m])) == 0
              unless max by (cluster, log, reader) (clog_reader_scheduled_records and clog_reader_workers) > 0
              unless (
                max by (cluster, log, reader) (clog_reader_waiting_records - clog_reader_failing_records) > 0
                and max by (cluster, log, reader) (resets(clog_reader_failing_records[5m])) > 0
              )
            )
          )
          unless max by (cluster, log, reader) (clog_reader_paused) == 1
        for: 25m
        labels: {severity: warning}
        annotations:
          summary: "Jobs of reader {{ $labels.reader }} of log {{ $labels.log }} keep failing"
          description: >-
            {{ $value | humanize }} jobs have failed, and at least one job has not finished in 25 minutes. `clog reader
            failing` shows why. Skip only jobs that can never succeed; after an outage, the jobs are retried.
          manual: docs/operate/monitoring.md#readers

      # This rule reads the alerts of the one above, so keep their order.
      - alert: ClogReaderStuck
        expr: >-
          min by (cluster, log, reader) (clog_reader_lag_records{reader!~"clog.history|clog.redrive"}) > 0
          and max by (cluster, log, reader) (changes(clog_reader_progress_records[5m])) == 0
          unless max by (cluster, log, reader) (clog_reader_paused) == 1
          unless max by (cluster, log, reader) (max_over_time(clog_reader_age_seconds[5m])) == 0
          unless on (cluster, log, reader) ALERTS{alertname="ClogJobsFailing"}
        for: 25m
        labels: {severity: warning}
        annotations:
          summary: "Reader {{ $labels.reader }} of log {{ $labels.log }} is stuck"
          description: >-
            {{ $value | humanize }} records are waiting, and none was handled in 25 minutes. If `clog reader list` shows
            no workers, start one. Otherwise `clog reader holders` names the process that hangs.
          manual: docs/operate/monitoring.md#readers

      - alert: ClogReaderPaused
        expr: min by (cluster, log, reader) (clog_reader_paused) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Reader {{ $labels.reader }} of log {{ $labels.log }} has been paused for an hour"
          description: >-
            Workers get no jobs until you run `clog reader resume`. Retention continues, unless the reader has `keep`.
          manual: docs/operate/monitoring.md#readers

      # The newest records wait until their day is over, and then for the next hourly run.
      - alert: ClogHistoryStopped
        expr: min by (cluster, log) (clog_reader_age_seconds{reader="clog.history"}) > 26 * 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The history of log {{ $labels.log }} is not being saved"
          description: >-
            The oldest unsaved record is {{ $value | humanizeDuration }} old, and the log grows until it is saved. `clog
            history save` fails, no longer runs, or has not caught up yet. Read its messages.
          manual: docs/operate/history.md#when-saving-stops
