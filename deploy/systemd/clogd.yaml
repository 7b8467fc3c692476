# The configuration of clogd, a member of a clog cluster. Each key is an option of clogd(8).
# docs/reference/clogd.md in the manual describes them. The manual is in /usr/share/doc/clog, or in share/doc/clog of the tarball.

# The member's data, and where the log appears as files.
data: /var/lib/clog
mount: /mnt/clog

# Who gets into the mount: root and the user clog, and the group clog to append and read.
allow-other: yes
mode: 660
#owner: clog:clog
#guard: yes

# For programs that stop logging at their first failed write: wait out an outage, and split lines of more than 1 MB.
#append-timeout: never
#long-lines: split

# Whether programs that watch stream or parts/ get inotify events.
#inotify: yes

# Whether programs can read the last known values in keys/ while there is no leader.
#stale-keys: no

# Where this member listens to the others, the address by which they reach it if that is another one, and members whose
# cluster it joins. Without join, a new member founds a cluster.
#peer: n1:7400
#advertise: n1.example.com:7400
#join: n2:7400,n3:7400
#bootstrap: no

# The folder of ca.pem, cert.pem and key.pem. Without it everything listens on this machine only.
#tls: /etc/clog
#tls-min: 1.3

# Networks whose clients may connect without TLS. Without a token they are anonymous.
#plaintext-from: 10.88.0.0/16

# The name of a new member. Default: that of its certificate, else of the machine.
#name: n1

# Where programs reach the log over gRPC and HTTP, and the names of proxies before HTTP.
#grpc: n1:8400
#http: n1:8080
#http-name: log.example.com

# Where Kafka's clients reach it, the address that they are told, and how topics are created.
#kafka: n1:9092
#kafka-advertise: n1.example.com:9092
#kafka-partitions: 1
#kafka-retention: all
#kafka-auto-create: yes

# JSON Web Tokens: the folder of public keys, and what the tokens must say.
#jwt-keys: /etc/clog/jwt
#jwt-issuer: https://issuer.example.com
#jwt-audience: prod
#jwt-any-audience: no

# The collector of OpenTelemetry that gets traces, and the share of requests that are traced.
#trace: http://collector.example.com:4318
#trace-sample: 0.01
