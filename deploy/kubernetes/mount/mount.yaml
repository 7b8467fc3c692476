# Mounts the logs at /run/clog/log on each member's node, for other pods on that node to use.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: clog
spec:
  template:
    metadata:
      labels: {clog-host-mount: "true"}
    spec:
      hostPID: true # the mount must see its users
      affinity:
        podAntiAffinity: # a node has only one /run/clog/log
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname # members of any cluster
              namespaceSelector: {}
              labelSelector:
                matchLabels: {clog-host-mount: "true"}
            - topologyKey: kubernetes.io/hostname # this cluster's members that an update has not reached yet
              labelSelector:
                matchLabels: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog}
      securityContext: {runAsNonRoot: false, runAsUser: 0}
      containers:
        - name: clogd
          securityContext: {privileged: true, allowPrivilegeEscalation: true, capabilities: null}
          volumeMounts:
            - {name: mount, mountPath: /run/clog, mountPropagation: Bidirectional}
      volumes:
        - name: mount
          hostPath: {path: /run/clog, type: DirectoryOrCreate}
