# With these defaults, a release named clog in the namespace clog has the same objects as deploy/kubernetes.

image: ""             # by default clog, with the chart's appVersion as its tag
imagePullSecrets: []
replicas: 3           # 1, 3 or 5
removedMembers: []    # when you lower replicas, list the pods that you have removed with 'clog member remove'
cluster: clog         # the cluster's name in its certificates; cannot be changed later
storage:
  size: 10Gi
  className: ""       # empty means the default storage class
resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 2048Mi}
jwt:                  # accept JSON Web Tokens
  keysConfigMap: ""   # a ConfigMap with the issuer's public keys, as NAME.jwks or KID.pem
  issuer: ""
  audience: ""        # by default the cluster's name
history:              # a CronJob that runs 'clog history save'; it needs logs, and either place or claim
  logs: []            # logs, topics or patterns, such as [orders, "web-*"]; the client 'history' needs admin and consume on them
  place: ""           # rclone:REMOTE:PATH
  rcloneSecret: ""    # for place: a Secret whose key rclone.conf describes REMOTE
  claim: ""           # an existing PersistentVolumeClaim to save into
  schedule: "0 * * * *" # the alert ClogHistoryStopped expects a run at least every hour
  resources:
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 1024Mi}
plaintextFrom: []     # networks whose clients may connect without TLS, such as 10.244.0.0/16
args: []              # more options for clogd, such as --tls-min=1.2
nodeSelector: {}
tolerations: []
monitoringNamespace: monitoring # the namespace that may scrape metrics
certManager: true     # if false, create the secrets yourself with 'clog cert'
serviceMonitor: false # create a ServiceMonitor for the Prometheus operator; needs certManager
hostMount: false      # mount the logs at /run/clog/log on each member's node; needs a privileged container, hostPID and a node for each member
