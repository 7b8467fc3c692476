# A sidecar mounts the logs at /shared/log for the pod's application. Needs Kubernetes 1.29 or newer.
#
# If a pod stays Terminating despite the container 'unmount', run 'umount --lazy' and then 'chattr -i' on its node, both on
# /var/lib/kubelet/pods/UID/volumes/kubernetes.io~empty-dir/shared/log
apiVersion: v1
kind: Pod
metadata:
  name: app
  labels: {clog-client: "true"} # the NetworkPolicy lets it in
spec:
  enableServiceLinks: false
  # The mount must see its users, or a writer that is killed would replace a key with half a value.
  # Process 1 is then Kubernetes' pause, and the containers see each other's command lines.
  shareProcessNamespace: true
  initContainers:
    # Kubernetes cannot delete a pod whose volume has a dead mount, which the sidecar leaves if it is killed.
    # This container is listed first, so it stops last, and removes that mount.
    - name: unmount
      image: clog:0.9.0
      restartPolicy: Always
      command: [sh, -c, "trap 'umount --lazy --no-canonicalize --quiet /shared/log; exit 0' TERM; sleep infinity & wait"]
      securityContext: {runAsUser: 0, privileged: true}
      volumeMounts:
        - {name: shared, mountPath: /shared, mountPropagation: Bidirectional}
    - name: clog
      image: clog:0.9.0
      restartPolicy: Always
      # With mode 666 the application may append and read under any user id. Only this pod sees the mount.
      # The guard would make the folder immutable, so that Kubernetes could not remove the volume.
      command: [clog, mount, /shared/log, --allow-other, --mode=666, --guard=no, --server=clog:8400, --tls=/etc/clog/tls]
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
        # readOnly replaces the guard: writes fail while nothing is mounted. The mount itself stays writable.
        # Without it, an application that runs as root could write plain files there.
        - {name: shared, mountPath: /shared, mountPropagation: HostToContainer, readOnly: true}
  volumes:
    - name: shared
      emptyDir: {}
    - name: tls
      secret: {secretName: clog-ops-tls, defaultMode: 0400}
