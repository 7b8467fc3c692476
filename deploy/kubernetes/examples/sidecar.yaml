# A sidecar mounts the logs at /shared/log for the pod's application. Needs Kubernetes 1.29 or newer.
apiVersion: v1
kind: Pod
metadata:
  name: app
  labels: {clog-client: "true"} # the NetworkPolicy lets it in
spec:
  enableServiceLinks: false
  initContainers:
    - name: clog
      image: clog:0.6.0
      restartPolicy: Always
      # With mode 666 the application may append and read under any user id. Only this pod sees the mount.
      command: [clog, mount, /shared/log, --allow-other, --mode=666, --server=clog:8400, --tls=/etc/clog/tls]
      startupProbe: # the application starts once the logs are mounted
        exec: {command: [mountpoint, -q, /shared/log]}
        periodSeconds: 1
        failureThreshold: 120
      securityContext: {runAsUser: 0, privileged: true} # needed for /dev/fuse, and to share the mount
      volumeMounts:
        - {name: shared, mountPath: /shared, mountPropagation: Bidirectional}
        - {name: tls, mountPath: /etc/clog/tls, readOnly: true}
  containers:
    - name: app
      image: debian:12-slim
      command: [sh, -c, "while sleep 10; do date >> /shared/log/append; done"]
      securityContext: {runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000}
      volumeMounts:
        - {name: shared, mountPath: /shared, mountPropagation: HostToContainer}
  volumes:
    - name: shared
      emptyDir: {}
    - name: tls
      secret: {secretName: clog-ops-tls, defaultMode: 0400}
