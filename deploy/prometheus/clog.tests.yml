# For each alert: when it fires, and that no other one does. ALERTS has what fires.
#   promtool test rules clog.tests.yml
rule_files:
  - clog.rules.yml
evaluation_interval: 10s # the times below go by it

tests:
  - name: all is well
    interval: 10s
    input_series:
      - {series: 'up{job="clog", cluster="c", instance="n1"}', values: 1x12}
      - {series: 'clog_has_leader{cluster="c", instance="n1"}', values: 1x12}
      - {series: 'clog_is_leader{cluster="c", instance="n1"}', values: 1x12}
      - {series: 'clog_peer_up{cluster="c", instance="n1", peer="n2"}', values: 1x12}
      - {series: 'clog_peer_lag_entries{cluster="c", instance="n1", peer="n2"}', values: 5x12}
      - {series: 'clog_health{cluster="c", instance="n1", state="ok"}', values: 1x12}
      - {series: 'clog_disk_full{cluster="c", instance="n1"}', values: 0x12}
      - {series: 'clog_clock_ahead_seconds{cluster="c", instance="n1"}', values: 0x12}
      - {series: 'clog_start_time_seconds{cluster="c", instance="n1"}', values: 1700000000x12}
      - {series: 'clog_append_errors_total{cluster="c", instance="n1", reason="unknown"}', values: 3x12}
      - {series: 'clog_lost_events_total{cluster="c", instance="n1"}', values: 3x12}
      - {series: 'clog_certificate_seconds{cluster="c", instance="n1"}', values: 90000-1x12}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 2m, exp_samples: []}

  - name: an election takes two seconds, and a cluster without a majority has no leader
    interval: 10s
    input_series:
      - {series: 'clog_has_leader{cluster="c", instance="n1"}', values: 1 0 1 0 0 0 0}
      - {series: 'clog_has_leader{cluster="c", instance="n2"}', values: 1 0 1 0 0 0 0}
      - {series: 'clog_has_leader{cluster="d", instance="n1"}', values: 1x6}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1m])', eval_time: 30s, exp_samples: []}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 40s
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogNoLeader", alertstate="firing", cluster="c", severity="critical"}', value: 1}

  - name: a member ends, and comes back
    interval: 10s
    input_series:
      - {series: 'up{job="clog", cluster="c", instance="n1"}', values: 1x6}
      - {series: 'up{job="clog", cluster="c", instance="n2"}', values: 1x6}
      - {series: 'up{job="clog", cluster="c", instance="n3"}', values: 1 0 0 1x3}
      - {series: 'clog_is_leader{cluster="c", instance="n1"}', values: 1x6}
      - {series: 'clog_is_leader{cluster="c", instance="n2"}', values: 0x6}
      - {series: 'clog_peer_up{cluster="c", instance="n1", peer="n3"}', values: 1 0 0 1x3}
      - {series: 'clog_peer_up{cluster="c", instance="n2", peer="n3"}', values: 1 0 0 1x3}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 0s, exp_samples: []}
      - expr: ALERTS
        eval_time: 10s
        exp_samples:
          - labels: >-
              ALERTS{alertname="ClogMemberDown", alertstate="firing", cluster="c", instance="n3", job="clog", severity="warning"}
            value: 1
          - labels: >-
              ALERTS{alertname="ClogPeerDown", alertstate="firing", cluster="c", instance="n1", peer="n3", severity="warning"}
            value: 1
      - {expr: ALERTS, eval_time: 30s, exp_samples: []}

  - name: a member is there, and reaches nobody
    interval: 10s
    input_series:
      - {series: 'clog_has_leader{cluster="c", instance="n1"}', values: 1x9}
      - {series: 'clog_has_leader{cluster="c", instance="n2"}', values: 1x9}
      - {series: 'clog_has_leader{cluster="c", instance="n3"}', values: 1 0x3 1x5}
      - {series: 'clog_health{cluster="c", instance="n3", state="no_leader"}', values: _ 1x3 _x5}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20s
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogCutOff", alertstate="firing", cluster="c", instance="n3", severity="warning"}', value: 1}
      - {expr: ALERTS, eval_time: 50s, exp_samples: []}

  - name: a member is started by its supervisor, and ends each time
    interval: 1m
    input_series:
      - {series: 'clog_start_time_seconds{cluster="c", instance="n1"}', values: 100x9 160 220 280 280x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 10m, exp_samples: []}
      - expr: ALERTS
        eval_time: 13m
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogRestarts", alertstate="firing", cluster="c", instance="n1", severity="warning"}', value: 1}
      - {expr: ALERTS, eval_time: 30m, exp_samples: []}

  - name: appends fail, but for those that are the client's own fault
    interval: 10s
    input_series:
      - {series: 'clog_append_errors_total{cluster="c", instance="n1", reason="condition"}', values: 0+5x20}
      - {series: 'clog_append_errors_total{cluster="c", instance="n1", reason="unknown"}', values: 0 0 4x20}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 10s, exp_samples: []}
      - expr: ALERTS
        eval_time: 20s
        exp_samples:
          - labels: >-
              ALERTS{alertname="ClogAppendsFail", alertstate="firing", cluster="c", instance="n1", reason="unknown",
              severity="critical"}
            value: 1
      - {expr: ALERTS, eval_time: 2m, exp_samples: []}

  - name: lines wait in buffered, and then are lost
    interval: 10s
    input_series:
      - {series: 'clog_buffered_age_seconds{cluster="c", instance="n1"}', values: 0 10 20 30 40 0x90}
      - {series: 'clog_buffered_lost_total{cluster="c", instance="n1"}', values: 0x4 7x90}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 30s, exp_samples: []}
      - expr: ALERTS
        eval_time: 40s
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogBufferedLinesWait", alertstate="firing", cluster="c", instance="n1", severity="critical"}', value: 1}
      - expr: ALERTS
        eval_time: 1m
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogBufferedLinesLost", alertstate="firing", cluster="c", instance="n1", severity="warning"}', value: 1}
      - {expr: ALERTS, eval_time: 12m, exp_samples: []}

  - name: a clog mount is no member, so it never scrubs, and may stop
    interval: 1m
    input_series:
      - {series: 'up{job="clog-mount", cluster="c", instance="web1"}', values: 1 0}
      - {series: 'clog_scrub_timestamp_seconds{job="clog-mount", cluster="c", instance="web1"}', values: '-700000'}
      - {series: 'process_start_time_seconds{job="clog-mount", cluster="c", instance="web1"}', values: '-700000'}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 1m, exp_samples: []}

  - name: lines wait in the spool of a clog mount, and then are lost
    interval: 10s
    input_series:
      - {series: 'clog_spool_age_seconds{job="clog-mount", instance="web1"}', values: 0+10x12 0x90}
      - {series: 'clog_spool_lost_total{job="clog-mount", instance="web1"}', values: 0x12 7x90}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 90s, exp_samples: []}
      - expr: ALERTS
        eval_time: 100s
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogSpoolLinesWait", alertstate="firing", job="clog-mount", instance="web1", severity="warning"}', value: 1}
      - expr: ALERTS
        eval_time: 130s
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogSpoolLinesLost", alertstate="firing", job="clog-mount", instance="web1", severity="warning"}', value: 1}
      - {expr: ALERTS, eval_time: 13m, exp_samples: []}

  - name: a spool has overflowed during a long stop, and its old lines are sent after the start
    interval: 10s
    input_series:
      - {series: 'clog_spool_age_seconds{cluster="c", instance="n1"}', values: 3600 1800 0x90}
      - {series: 'clog_spool_lost_total{cluster="c", instance="n1"}', values: 7x90}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10s
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogSpoolLinesLost", alertstate="firing", cluster="c", instance="n1", severity="warning"}', value: 1}
      - {expr: ALERTS, eval_time: 11m, exp_samples: []}

  - name: a spool holds lines until a right is granted again
    interval: 10s
    input_series:
      - {series: 'clog_spool_held_bytes{cluster="c", instance="n1"}', values: 0 500x9 0}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m, exp_samples: []}
      - expr: ALERTS
        eval_time: 70s
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogSpoolLinesHeld", alertstate="firing", cluster="c", instance="n1", severity="warning"}', value: 1}
      - {expr: ALERTS, eval_time: 110s, exp_samples: []}

  - name: one append in ten takes half a second
    interval: 10s
    input_series:
      - {series: 'clog_append_seconds_bucket{cluster="c", instance="n1", le="0.25"}', values: 0+9x100}
      - {series: 'clog_append_seconds_bucket{cluster="c", instance="n1", le="0.5"}', values: 0+10x100}
      - {series: 'clog_append_seconds_bucket{cluster="c", instance="n1", le="+Inf"}', values: 0+10x100}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogAppendsSlow", alertstate="firing", cluster="c", instance="n1", severity="warning"}', value: 1}

  - name: a member is there and does not catch up
    interval: 10s
    input_series:
      - {series: 'clog_is_leader{cluster="c", instance="n1"}', values: 1x100}
      - {series: 'clog_peer_up{cluster="c", instance="n1", peer="n2"}', values: 1x100}
      - {series: 'clog_peer_lag_entries{cluster="c", instance="n1", peer="n2"}', values: 0+200x100}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m, exp_samples: []}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 3m
        exp_samples:
          - labels: >-
              ALERTS{alertname="ClogPeerBehind", alertstate="firing", cluster="c", instance="n1", peer="n2", severity="warning"}
            value: 1

  - name: a disk of 100 GB fills by 5 GB an hour, one of 1 TB as fast
    interval: 1m
    input_series:
      - {series: 'clog_disk_free_bytes{cluster="c", instance="n1"}', values: 30000000000-83000000x120}
      - {series: 'clog_disk_size_bytes{cluster="c", instance="n1"}', values: 100000000000x120}
      - {series: 'clog_disk_reserved_bytes{cluster="c", instance="n1"}', values: 67108864x120}
      - {series: 'clog_disk_free_bytes{cluster="c", instance="n2"}', values: 300000000000-83000000x120}
      - {series: 'clog_disk_size_bytes{cluster="c", instance="n2"}', values: 1000000000000x120}
      - {series: 'clog_disk_reserved_bytes{cluster="c", instance="n2"}', values: 67108864x120}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 1h
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogDiskFills", alertstate="firing", cluster="c", instance="n1", severity="warning"}', value: 1}

  - name: the logs near their limit
    interval: 10s
    input_series:
      - {series: 'clog_logs{cluster="c", instance="n1"}', values: 9000 9001}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 0s, exp_samples: []}
      - expr: ALERTS
        eval_time: 10s
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogManyLogs", alertstate="firing", cluster="c", severity="warning"}', value: 1}

  - name: a log nears its cap, reaches it, and is trimmed
    interval: 10s
    input_series:
      - {series: 'clog_log_cap_used_ratio{cluster="c", instance="n1", log="a"}', values: 0.7 0.8 1 0.1}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 0s, exp_samples: []}
      - expr: ALERTS
        eval_time: 10s
        exp_samples:
          - labels: 'ALERTS{alertname="ClogLogNearCap", alertstate="firing", cluster="c", log="a", severity="warning"}'
            value: 1
      - expr: ALERTS
        eval_time: 20s
        exp_samples:
          - labels: 'ALERTS{alertname="ClogLogAtCap", alertstate="firing", cluster="c", log="a", severity="critical"}'
            value: 1
      - {expr: ALERTS, eval_time: 30s, exp_samples: []}

  - name: one reader keeps a little past the retention, and another fills one member's disk for a while
    interval: 1m
    input_series:
      - {series: 'clog_reader_excess_bytes{cluster="c", instance="n1", log="a", reader="far"}', values: 4096x12}
      - {series: 'clog_reader_excess_urgent{cluster="c", instance="n1", log="a", reader="far"}', values: 0x12}
      - {series: 'clog_reader_excess_urgent{cluster="c", instance="n1", log="b", reader="send"}', values: 0x12}
      - {series: 'clog_reader_excess_urgent{cluster="c", instance="n2", log="b", reader="send"}', values: 0 1x7 stale}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: ALERTS
        eval_time: 7m
        exp_samples:
          - labels: 'ALERTS{alertname="ClogReaderFillsSpace", alertstate="firing", cluster="c", log="b", reader="send", severity="warning"}'
            value: 1
      - {expr: ALERTS, eval_time: 10m, exp_samples: []}

  - name: there is no room, and then there is
    interval: 10s
    input_series:
      - {series: 'clog_disk_full{cluster="c", instance="n1"}', values: 0 1 0 0}
      - {series: 'clog_health{cluster="c", instance="n1", state="full"}', values: _ 1 _ _}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 10s
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogDiskFull", alertstate="firing", cluster="c", instance="n1", severity="critical"}', value: 1}
      - {expr: ALERTS, eval_time: 20s, exp_samples: []}

  - name: a voter lacks --kafka for long, and another only during an upgrade
    interval: 1m
    input_series:
      - {series: 'clog_events_total{cluster="c", instance="n1", event="kafka_broker_unusable"}', values: 0+1x30}
      - {series: 'clog_events_total{cluster="c", instance="n2", event="kafka_broker_unusable"}', values: 0 1 2x30}
    promql_expr_test:
      - expr: ALERTS{alertname="ClogKafkaBrokerUnusable", alertstate="firing"}
        eval_time: 18m
        exp_samples:
          - labels: >-
              ALERTS{alertname="ClogKafkaBrokerUnusable", alertstate="firing", cluster="c", event="kafka_broker_unusable",
              instance="n1", severity="warning"}
            value: 1

  - name: damage is found by a read, and at a start
    interval: 1m
    input_series:
      - {series: 'clog_events_total{cluster="c", instance="n1", event="corrupt_read"}', values: 0x9 1x200}
      - {series: 'clog_events_total{cluster="c", instance="n2", event="log_damaged"}', values: _x9 1x200}
      - {series: 'clog_events_total{cluster="c", instance="n2", event="peer_refused"}', values: 0+1x200}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 8m, exp_samples: []}
      - expr: ALERTS
        eval_time: 12m
        exp_samples:
          - labels: >-
              ALERTS{alertname="ClogDamage", alertstate="firing", cluster="c", event="corrupt_read", instance="n1",
              severity="warning"}
            value: 1
          - labels: >-
              ALERTS{alertname="ClogDamage", alertstate="firing", cluster="c", event="log_damaged", instance="n2",
              severity="warning"}
            value: 1
      - {expr: ALERTS, eval_time: 90m, exp_samples: []}

  - name: a clock is an hour behind
    interval: 10s
    input_series:
      - {series: 'clog_clock_ahead_seconds{cluster="c", instance="n1"}', values: 0 -3600x5}
      - {series: 'clog_health{cluster="c", instance="n1", state="clock_far"}', values: _ 1x5}
    alert_rule_test:
      - alertname: ClogClockFar
        eval_time: 20s
        exp_alerts:
          - exp_labels: {cluster: c, instance: n1, severity: warning}
            exp_annotations:
              summary: The clock of n1 is wrong
              description: It differs from the majority's by -1h 0m 0s. The member avoids leading until you correct it.
              manual: docs/operate/disasters.md#clocks
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 20s, exp_samples: [{labels: '{}', value: 1}]}

  - name: a certificate is due
    interval: 10s
    input_series:
      - {series: 'clog_certificate_seconds{cluster="c", instance="n1"}', values: 90000-1x3}
      - {series: 'clog_certificate_seconds{cluster="c", instance="n2"}', values: 90000-1x3}
      - {series: 'clog_health{cluster="c", instance="n1", state="certificate"}', values: 1x3}
      - {series: 'clog_health{cluster="c", instance="n2", state="ok"}', values: 1x3}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10s
        exp_samples:
          - labels: >-
              ALERTS{alertname="ClogCertificateEnds", alertstate="firing", cluster="c", instance="n1", severity="warning"}
            value: 1

  - name: a token has six days left, and that of another cluster eight
    interval: 10s
    input_series:
      - {series: 'clog_token_seconds{cluster="c", instance="n1"}', values: 518400-10x3}
      - {series: 'clog_token_seconds{cluster="c", instance="n2"}', values: 518400-10x3}
      - {series: 'clog_token_seconds{cluster="d", instance="n1"}', values: 691200-10x3}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20s
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogTokenEnds", alertstate="firing", cluster="c", severity="warning"}', value: 1}

  - name: a member runs on an old copy of its folder
    interval: 10s
    input_series:
      - {series: 'clog_health{cluster="c", instance="n1", state="probation"}', values: 1x3}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10s
        exp_samples:
          - labels: >-
              ALERTS{alertname="ClogUnhealthy", alertstate="firing", cluster="c", instance="n1", severity="warning",
              state="probation"}
            value: 1

  - name: a member has started on an empty disk
    interval: 10s
    input_series:
      - {series: 'clog_health{cluster="c", instance="n1", state="stray"}', values: 1x3}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10s
        exp_samples:
          - {labels: '{alertname="ClogStray", severity="critical"}', value: 1}

  - name: a client without the right certificate tries twice a second
    interval: 10s
    input_series:
      - series: 'clog_refused_connections_total{cluster="c", instance="n1", interface="grpc", reason="untrusted"}'
        values: 0+20x100
      - series: 'clog_refused_connections_total{cluster="c", instance="n1", interface="peer", reason="late"}'
        values: 0+1x100
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: >-
              ALERTS{alertname="ClogConnectionsRefused", alertstate="firing", cluster="c", instance="n1", interface="grpc",
              reason="untrusted", severity="warning"}
            value: 1

  - name: one pool stays full, and another is full for a moment
    interval: 10s
    input_series:
      - {series: 'clog_limit_refusals_total{cluster="c", instance="n1", pool="takes"}', values: 1+1x200}
      - {series: 'clog_limit_refusals_total{cluster="c", instance="n1", pool="appends"}', values: 1x5 900x200}
    promql_expr_test:
      - expr: count by (alertname, pool) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="ClogLimitReached", pool="takes"}', value: 1}

  - name: the ids near the limit of the member with the least memory
    interval: 10s
    input_series:
      - {series: 'clog_ids{cluster="c", instance="n1"}', values: 700x12 900x12}
      - {series: 'clog_ids_max{cluster="c", instance="n1"}', values: 8000000x25}
      - {series: 'clog_ids_max{cluster="c", instance="n2"}', values: 1000x25}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 2m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="ClogIdsFill"}', value: 1}

  - name: a member stalls, one cannot repair itself, one copies for long, and a fourth sees that
    interval: 10s
    input_series:
      - {series: 'clog_health{cluster="c", instance="n1", state="stalled"}', values: 1x70}
      - {series: 'clog_health{cluster="c", instance="n2", state="damaged"}', values: 1x70}
      - {series: 'clog_health{cluster="c", instance="n3", state="catching_up"}', values: 1x70}
      - {series: 'clog_health{cluster="c", instance="n4", state="voter_behind"}', values: 1x70}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30s
        exp_samples:
          - {labels: '{alertname="ClogStalled", instance="n1"}', value: 1}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="ClogStalled", instance="n1"}', value: 1}
          - {labels: '{alertname="ClogDamaged", instance="n2"}', value: 1}
          - {labels: '{alertname="ClogCatchingUp", instance="n3"}', value: 1}

  - name: the scrub has not finished for a week
    interval: 1m
    input_series:
      - {series: 'clog_scrub_timestamp_seconds{cluster="c", instance="n1"}', values: -604700x5}
      - {series: 'clog_start_time_seconds{cluster="c", instance="n1"}', values: -900000x5}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 1m, exp_samples: []}
      - expr: ALERTS
        eval_time: 3m
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogScrubLate", alertstate="firing", cluster="c", instance="n1", severity="warning"}', value: 1}

  - name: nobody reads a member's events
    interval: 10s
    input_series:
      - {series: 'clog_lost_events_total{cluster="c", instance="n1"}', values: 0x5 7x200}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 2m
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogEventsLost", alertstate="firing", cluster="c", instance="n1", severity="warning"}', value: 1}
      - {expr: ALERTS, eval_time: 20m, exp_samples: []}

  - name: a trim overtakes a reader, and a record is set aside
    interval: 10s
    input_series:
      - {series: 'clog_skipped_records_total{cluster="c", instance="n1"}', values: 0x5 40x200}
      - {series: 'clog_skipped_records_total{cluster="restarted", instance="n1"}', values: 40x5 0x200}
      - {series: 'clog_dead_letters_total{cluster="c", instance="n1"}', values: 3x205}
      - {series: 'clog_dead_letters_total{cluster="c", instance="n2"}', values: 0x5 1x200}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 50s, exp_samples: []}
      - expr: ALERTS
        eval_time: 2m
        exp_samples:
          - {labels: 'ALERTS{alertname="ClogRecordsSkipped", alertstate="firing", cluster="c", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="ClogDeadLetters", alertstate="firing", cluster="c", severity="warning"}', value: 1}
      - {expr: ALERTS, eval_time: 20m, exp_samples: []}

  - name: of four readers, only one has a backlog and no progress
    interval: 1m
    input_series:
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="jobs", reader="stuck"}', values: 5+5x60}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="jobs", reader="stuck"}', values: 7x40 8+1x20}
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="jobs", reader="idle"}', values: 0x60}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="jobs", reader="idle"}', values: 7x60}
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="jobs", reader="slow"}', values: 5+5x60}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="jobs", reader="slow"}', values: 7+1x60}
      # n2 is cut off, and shows an old state.
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="jobs", reader="fine"}', values: 5x60}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="jobs", reader="fine"}', values: 7+9x60}
      - {series: 'clog_reader_lag_records{cluster="c", instance="n2", log="jobs", reader="fine"}', values: 5x60}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n2", log="jobs", reader="fine"}', values: 7x60}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m, exp_samples: []}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: 'ALERTS{alertname="ClogReaderStuck", alertstate="firing", cluster="c", log="jobs", reader="stuck", severity="warning"}'
            value: 1
      - {expr: ALERTS, eval_time: 45m, exp_samples: []}

  - name: the reader of history is never stuck, and has stopped when it is over 26 hours behind
    interval: 1m
    input_series:
      - series: 'clog_reader_lag_records{cluster="c", instance="n1", log="saved", reader="clog.history"}'
        values: 5+5x60
      - series: 'clog_reader_progress_records{cluster="c", instance="n1", log="saved", reader="clog.history"}'
        values: 7x60
      - series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="saved", reader="clog.history"}'
        values: 86400+60x60
      # n2 is cut off, and shows an old state.
      - series: 'clog_reader_age_seconds{cluster="c", instance="n2", log="saved", reader="clog.history"}'
        values: 200000+60x60
      - series: 'clog_reader_lag_records{cluster="c", instance="n1", log="stopped", reader="clog.history"}'
        values: 1x45 0x15
      - series: 'clog_reader_progress_records{cluster="c", instance="n1", log="stopped", reader="clog.history"}'
        values: 7x45 8x15
      - series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="stopped", reader="clog.history"}'
        values: 93000+60x45 0x15
      - series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="saved", reader="weekly"}'
        values: 200000+60x60
    promql_expr_test:
      - {expr: ALERTS, eval_time: 10m, exp_samples: []}
      - expr: ALERTS
        eval_time: 40m
        exp_samples:
          - labels: >-
              ALERTS{alertname="ClogHistoryStopped", alertstate="firing", cluster="c", log="stopped",
              severity="warning"}
            value: 1
      - {expr: ALERTS, eval_time: 50m, exp_samples: []}

  - name: jobs that are scheduled for later raise no alert, and hide none
    interval: 1m
    input_series:
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="later", reader="idle"}', values: 900x35}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="later", reader="idle"}', values: 7x35}
      - {series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="later", reader="idle"}', values: 0x35}
      - {series: 'clog_reader_waiting_records{cluster="c", instance="n1", log="later", reader="idle"}', values: 900x35}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="later", reader="idle"}', values: 0x35}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="later", reader="idle"}', values: 0x35}
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="later", reader="overdue"}', values: 900x35}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="later", reader="overdue"}', values: 7x35}
      - {series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="later", reader="overdue"}', values: 60+60x35}
      - {series: 'clog_reader_waiting_records{cluster="c", instance="n1", log="later", reader="overdue"}', values: 900x35}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="later", reader="overdue"}', values: 0x35}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="later", reader="overdue"}', values: 0x35}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="later", reader="flaky"}', values: 7x35}
      - {series: 'clog_reader_waiting_records{cluster="c", instance="n1", log="later", reader="flaky"}', values: 900x35}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="later", reader="flaky"}', values: 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="later", reader="flaky"}', values: 4x35}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="later", reader="hopeless"}', values: 7x35}
      - {series: 'clog_reader_waiting_records{cluster="c", instance="n1", log="later", reader="hopeless"}', values: 900x35}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="later", reader="hopeless"}', values: 1x35}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="later", reader="hopeless"}', values: 4x35}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="later", reader="unscheduled"}', values: 7x35}
      - {series: 'clog_reader_waiting_records{cluster="c", instance="n1", log="later", reader="unscheduled"}', values: 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="later", reader="unscheduled"}', values: 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="later", reader="unscheduled"}', values: 4x35}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing", log="later"}
        eval_time: 30m
        exp_samples:
          - labels: 'ALERTS{alertname="ClogReaderStuck", alertstate="firing", cluster="c", log="later", reader="overdue", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="ClogJobsFailing", alertstate="firing", cluster="c", log="later", reader="hopeless", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="ClogJobsFailing", alertstate="firing", cluster="c", log="later", reader="unscheduled", severity="warning"}'
            value: 1

  - name: a job that is due next month neither mutes nor raises an alert
    interval: 2m
    input_series:
      # One job fails for ever, while others fail and then succeed. The leader changes.
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="far", reader="poisoned"}', values: 7x15}
      - {series: 'clog_reader_scheduled_records{cluster="c", instance="n1", log="far", reader="poisoned"}', values: 1x15}
      - {series: 'clog_reader_waiting_records{cluster="c", instance="n1", log="far", reader="poisoned"}', values: 3 2 3 2 3 2 3 2 3 2 3 2 3 2 3 2}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="far", reader="poisoned"}', values: 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1}
      - {series: 'clog_reader_failing_offset{cluster="c", instance="n1", log="far", reader="poisoned"}', values: 9x6 stale}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="far", reader="poisoned"}', values: 4x6 stale}
      - {series: 'clog_reader_scheduled_records{cluster="c", instance="n2", log="far", reader="poisoned"}', values: 1x15}
      - {series: 'clog_reader_failing_offset{cluster="c", instance="n2", log="far", reader="poisoned"}', values: _x7 9x8}
      - {series: 'clog_reader_workers{cluster="c", instance="n2", log="far", reader="poisoned"}', values: _x7 4x8}
      # At each scrape another job has just failed, so the count never falls.
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="far", reader="flaky"}', values: 7x15}
      - {series: 'clog_reader_scheduled_records{cluster="c", instance="n1", log="far", reader="flaky"}', values: 1x15}
      - {series: 'clog_reader_waiting_records{cluster="c", instance="n1", log="far", reader="flaky"}', values: 2x15}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="far", reader="flaky"}', values: 1x15}
      - {series: 'clog_reader_failing_offset{cluster="c", instance="n1", log="far", reader="flaky"}', values: 9+50x15}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="far", reader="flaky"}', values: 4x15}
      # The far job itself has failed once, before a worker put it off.
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="far", reader="postponed"}', values: 7x15}
      - {series: 'clog_reader_scheduled_records{cluster="c", instance="n1", log="far", reader="postponed"}', values: 1x15}
      - {series: 'clog_reader_waiting_records{cluster="c", instance="n1", log="far", reader="postponed"}', values: 1x15}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="far", reader="postponed"}', values: 1x15}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="far", reader="postponed"}', values: 4x15}
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="far", reader="postponed"}', values: 1x15}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="far", reader="postponed"}', values: 7x15}
      - {series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="far", reader="postponed"}', values: 0x15}
      # The same, and the worker hangs on another job.
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="far", reader="hung"}', values: 7x15}
      - {series: 'clog_reader_scheduled_records{cluster="c", instance="n1", log="far", reader="hung"}', values: 1x15}
      - {series: 'clog_reader_waiting_records{cluster="c", instance="n1", log="far", reader="hung"}', values: 1x15}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="far", reader="hung"}', values: 1x15}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="far", reader="hung"}', values: 1x15}
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="far", reader="hung"}', values: 2x15}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="far", reader="hung"}', values: 7x15}
      - {series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="far", reader="hung"}', values: 60+120x15}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing", log="far"}', eval_time: 20m, exp_samples: []}
      - expr: ALERTS{alertstate="firing", log="far"}
        eval_time: 30m
        exp_samples:
          - labels: 'ALERTS{alertname="ClogJobsFailing", alertstate="firing", cluster="c", log="far", reader="poisoned", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="ClogReaderStuck", alertstate="firing", cluster="c", log="far", reader="hung", severity="warning"}'
            value: 1

  - name: each trouble of a queue has one alert; the log's name says which case a reader belongs to
    interval: 1m
    input_series:
      # A reader without workers is stuck, also if a job has failed before, and so is one whose worker hangs.
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="stuck", reader="alone"}', values: 5x70}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="stuck", reader="alone"}', values: 7x70}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="stuck", reader="alone"}', values: 7x70}
      - {series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="stuck", reader="alone"}', values: 60+60x70}
      - {series: 'clog_reader_paused{cluster="c", instance="n1", log="stuck", reader="alone"}', values: 0x70}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="stuck", reader="alone"}', values: 0x70}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="stuck", reader="alone"}', values: 0x70}
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="stuck", reader="left"}', values: 5x70}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="stuck", reader="left"}', values: 7x70}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="stuck", reader="left"}', values: 7x70}
      - {series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="stuck", reader="left"}', values: 60+60x70}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="stuck", reader="left"}', values: 1x70}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="stuck", reader="left"}', values: 0x70}
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="stuck", reader="hung"}', values: 5x70}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="stuck", reader="hung"}', values: 7x70}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="stuck", reader="hung"}', values: 7x70}
      - {series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="stuck", reader="hung"}', values: 60+60x70}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="stuck", reader="hung"}', values: 0x70}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="stuck", reader="hung"}', values: 1x70}
      # A job that fails for ever is reported whether or not others overtake it, and so is an outage.
      # Its worker is not always there at a scrape, and the leader changes.
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="failing", reader="blocked"}', values: 5x70}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="failing", reader="blocked"}', values: 7x70}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="failing", reader="blocked"}', values: 7x70}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="failing", reader="blocked"}', values: 1x70}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="failing", reader="blocked"}', values: 1 0 0 1 0 1 0 0 1 0 1 stale}
      - {series: 'clog_reader_workers{cluster="c", instance="n2", log="failing", reader="blocked"}', values: _x12 1x58}
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="failing", reader="overtaken"}', values: 1x70}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="failing", reader="overtaken"}', values: 7+50x70}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="failing", reader="overtaken"}', values: 7x70}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="failing", reader="overtaken"}', values: 1x70}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="failing", reader="overtaken"}', values: 4x70}
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="failing", reader="outage"}', values: 5+50x70}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="failing", reader="outage"}', values: 7x40 8+99x30}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="failing", reader="outage"}', values: 7x40 8+99x30}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="failing", reader="outage"}', values: 5+25x40 0x30}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="failing", reader="outage"}', values: 4x70}
      # Jobs fail now and then, and succeed later.
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="failing", reader="flaky"}', values: 900x70}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="failing", reader="flaky"}', values: 7+50x70}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="failing", reader="flaky"}', values: 7+50x70}
      - {series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="failing", reader="flaky"}', values: 3600x70}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="failing", reader="flaky"}', values: 3x70}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="failing", reader="flaky"}', values: 4x70}
      # A paused reader is reported as that, and only after an hour.
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="paused", reader="paused"}', values: 5x70}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="paused", reader="paused"}', values: 7x70}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="paused", reader="paused"}', values: 7x70}
      - {series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="paused", reader="paused"}', values: 60+60x70}
      - {series: 'clog_reader_paused{cluster="c", instance="n1", log="paused", reader="paused"}', values: 1x70}
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="paused", reader="paused-failing"}', values: 5x70}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="paused", reader="paused-failing"}', values: 7x70}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="paused", reader="paused-failing"}', values: 7x70}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="paused", reader="paused-failing"}', values: 5x70}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="paused", reader="paused-failing"}', values: 4x70}
      - {series: 'clog_reader_paused{cluster="c", instance="n1", log="paused", reader="paused-failing"}', values: 1x70}
      # Delayed jobs count only once they are due.
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="delayed", reader="delayed"}', values: 5x70}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="delayed", reader="delayed"}', values: 7x70}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="delayed", reader="delayed"}', values: 7x70}
      - {series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="delayed", reader="delayed"}', values: 0x35 60+60x35}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="delayed", reader="delayed"}', values: 0x70}
      # Waiting dead letters, a lock and a skip by hand are no reason for an alert.
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="calm", reader="clog.redrive"}', values: 5x70}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="calm", reader="clog.redrive"}', values: 7x70}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="calm", reader="clog.redrive"}', values: 7x70}
      - {series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="calm", reader="clog.redrive"}', values: 60+60x70}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="calm", reader="clog.redrive"}', values: 0x70}
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="calm", reader="lock"}', values: 0x70}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="calm", reader="lock"}', values: 7x70}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="calm", reader="lock"}', values: 7x70}
      - {series: 'clog_reader_age_seconds{cluster="c", instance="n1", log="calm", reader="lock"}', values: 0x70}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="calm", reader="lock"}', values: 1x70}
      - {series: 'clog_reader_lag_records{cluster="c", instance="n1", log="calm", reader="skipped"}', values: 1x5 0x65}
      - {series: 'clog_reader_progress_records{cluster="c", instance="n1", log="calm", reader="skipped"}', values: 7x70}
      - {series: 'clog_reader_offset{cluster="c", instance="n1", log="calm", reader="skipped"}', values: 7x5 8x65}
      - {series: 'clog_reader_failing_records{cluster="c", instance="n1", log="calm", reader="skipped"}', values: 1x5 0x65}
      - {series: 'clog_reader_workers{cluster="c", instance="n1", log="calm", reader="skipped"}', values: 1x70}
      - {series: 'clog_reader_skipped_records{cluster="c", instance="n1", log="calm", reader="skipped"}', values: _x5 1x65}
      - {series: 'clog_skipped_records_total{cluster="c", instance="n1"}', values: 0x70}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing", log="stuck"}
        eval_time: 30m
        exp_samples:
          - labels: 'ALERTS{alertname="ClogReaderStuck", alertstate="firing", cluster="c", log="stuck", reader="alone", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="ClogReaderStuck", alertstate="firing", cluster="c", log="stuck", reader="left", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="ClogReaderStuck", alertstate="firing", cluster="c", log="stuck", reader="hung", severity="warning"}'
            value: 1
      - {expr: 'ALERTS{alertstate="firing", log="failing"}', eval_time: 20m, exp_samples: []}
      - expr: ALERTS{alertstate="firing", log="failing"}
        eval_time: 30m
        exp_samples:
          - labels: 'ALERTS{alertname="ClogJobsFailing", alertstate="firing", cluster="c", log="failing", reader="blocked", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="ClogJobsFailing", alertstate="firing", cluster="c", log="failing", reader="overtaken", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="ClogJobsFailing", alertstate="firing", cluster="c", log="failing", reader="outage", severity="warning"}'
            value: 1
      - expr: ALERTS{alertstate="firing", log="failing"}
        eval_time: 45m
        exp_samples:
          - labels: 'ALERTS{alertname="ClogJobsFailing", alertstate="firing", cluster="c", log="failing", reader="blocked", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="ClogJobsFailing", alertstate="firing", cluster="c", log="failing", reader="overtaken", severity="warning"}'
            value: 1
      - {expr: 'ALERTS{alertstate="firing", log="paused"}', eval_time: 50m, exp_samples: []}
      - expr: ALERTS{alertstate="firing", log="paused"}
        eval_time: 65m
        exp_samples:
          - labels: 'ALERTS{alertname="ClogReaderPaused", alertstate="firing", cluster="c", log="paused", reader="paused", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="ClogReaderPaused", alertstate="firing", cluster="c", log="paused", reader="paused-failing", severity="warning"}'
            value: 1
      - {expr: 'ALERTS{alertstate="firing", log="delayed"}', eval_time: 55m, exp_samples: []}
      - expr: ALERTS{alertstate="firing", log="delayed"}
        eval_time: 65m
        exp_samples:
          - labels: 'ALERTS{alertname="ClogReaderStuck", alertstate="firing", cluster="c", log="delayed", reader="delayed", severity="warning"}'
            value: 1
      - {expr: 'ALERTS{alertstate="firing", log="calm"}', eval_time: 10m, exp_samples: []}
      - {expr: 'ALERTS{alertstate="firing", log="calm"}', eval_time: 65m, exp_samples: []}
      - {expr: 'ALERTS{log=""}', eval_time: 10m, exp_samples: []}
