# With these values, and clog as the release and the namespace, the objects are those of deploy/kubernetes.

image: ""             # by default clog, with the chart's appVersion as its tag
imagePullSecrets: []
replicas: 3           # 1, 3 or 5
removedMembers: []    # to lower replicas: the pods that go, after clog member remove
cluster: clog         # its name in certificates; cannot be changed later
storage:
  size: 10Gi
  className: ""       # the cluster's default
resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 1Gi}
jwt:                  # accept JSON Web Tokens
  keysConfigMap: ""   # a ConfigMap with the issuer's public keys, as NAME.jwks or KID.pem
  issuer: ""
  audience: ""        # by default the cluster's name
plaintextFrom: []     # networks whose clients may connect without TLS, such as 10.244.0.0/16
args: []              # further options of clogd, such as --tls-min=1.2
nodeSelector: {}
tolerations: []
monitoringNamespace: monitoring # from where metrics may be read
certManager: true     # else make the secrets by clog cert
serviceMonitor: false # for Prometheus' operator; needs certManager
hostMount: false      # the log as files on each member's node, in /run/clog/log; privileged
