# Scrapes a cluster over TLS. docs/operate/monitoring.md shows how to set it up.
global:
  scrape_interval: 1s # alerts are delayed by this plus evaluation_interval
  evaluation_interval: 1s

rule_files:
  - clog.rules.yml

scrape_configs:
  - job_name: clog # the rules and the dashboard select this name
    scheme: https
    tls_config:
      ca_file: ca.pem
    authorization:
      credentials_file: prometheus.token
    static_configs:
      - targets: # each member's --http
          - n1.example:8443
          - n2.example:8443
          - n3.example:8443
        labels:
          cluster: main # tells clusters apart

  - job_name: clog-mount # not 'clog', because these are no members
    static_configs:
      - targets: [] # each `clog mount --metrics HOST:PORT`, such as [web1.example:9464]
        labels:
          cluster: main

# alerting:
#   alertmanagers:
#     - static_configs:
#         - targets: [alertmanager.example:9093]
