# The configuration of clogd, a member of a clog cluster. Each key is an option of clogd(8).
# docs/reference/clogd.md in the manual describes them. The manual is in /usr/share/doc/clog, or in share/doc/clog of the tarball.

# The data folder, and the folder in which the logs appear as files.
data: /var/lib/clog
mount: /mnt/clog

# Gives each log a folder spool/ for daemons. Their lines wait here until the cluster has them.
spool: /var/spool/clog/member
# Drops the oldest lines beyond this size. Without it, lines are dropped only when the disk is nearly full.
#spool-size: 10GiB

# Access to the mount. With these settings, the group clog can read, consume and append, besides root and the user clog.
allow-other: yes
mode: 660
#owner: clog:clog
#guard: yes

# For programs that stop logging at their first failed write: wait until an outage is over, and split lines over 1 MB.
#append-timeout: never
#long-lines: split

# Whether programs that watch stream or parts/ get inotify events.
#inotify: yes

# Whether programs can read the last known values in keys/ while there is no leader.
#stale-keys: no

# peer: the address on which this member listens for other members. advertise: the address that they use, if it differs.
# join: members of the cluster to join. Without join, a new member creates a new cluster.
#peer: n1:7400
#advertise: n1.example.com:7400
#join: n2:7400,n3:7400
#bootstrap: no

# The level of a new cluster, if members of an older version must be able to join it. Default: the highest.
#level: 4

# The memory within which clogd stays. Default: the limit of its cgroup, which the unit's MemoryMax= sets.
#memory: 2GiB

# The folder that contains ca.pem, cert.pem and key.pem. Without it, clogd listens only on loopback by default.
#tls: /etc/clog
#tls-min: 1.3

# Networks whose clients may connect without TLS. Without a token they are anonymous.
#plaintext-from: 10.88.0.0/16

# The name of a new member. Default: the name in its certificate, or else the host name.
#name: n1

# The addresses for gRPC and HTTP clients, and the host names of any HTTP proxies in front of this member.
#grpc: n1:8400
#http: n1:8080
#http-name: log.example.com

# The address for Kafka clients, the address advertised to them, and the defaults for new topics.
#kafka: n1:9092
#kafka-advertise: n1.example.com:9092
#kafka-partitions: 1
#kafka-retention: all
#kafka-auto-create: yes

# JSON Web Tokens: the folder of public keys, and the required issuer and audience.
#jwt-keys: /etc/clog/jwt
#jwt-issuer: https://issuer.example.com
#jwt-audience: prod
#jwt-any-audience: no

# The OpenTelemetry collector to send traces to, and the fraction of requests to trace.
#trace: http://collector.example.com:4318
#trace-sample: 0.01
