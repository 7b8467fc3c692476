# Mounts the logs at /run/clog/log on each member's node, for other pods on that node to use.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: clog
spec:
  template:
    spec:
      securityContext: {runAsNonRoot: false, runAsUser: 0}
      containers:
        - name: clogd
          securityContext: {privileged: true, allowPrivilegeEscalation: true, capabilities: null}
          volumeMounts:
            - {name: mount, mountPath: /run/clog, mountPropagation: Bidirectional}
      volumes:
        - name: mount
          hostPath: {path: /run/clog, type: DirectoryOrCreate}
