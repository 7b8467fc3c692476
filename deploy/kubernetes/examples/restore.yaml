# Restores a backup into the claim of clog-0, which must be empty. The StatefulSet then adopts that claim.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-clog-0
  labels: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 10Gi}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: clog-restore
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: restore
          image: clog:0.9.0
          command: [clog, restore, /backup/clog, /var/lib/clog/data, --name=clog-0, --cluster=clog]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: backup, mountPath: /backup}
            - {name: data, mountPath: /var/lib/clog}
      volumes:
        - name: backup
          persistentVolumeClaim: {claimName: backup}
        - name: data
          persistentVolumeClaim: {claimName: data-clog-0}
