# Tries the job of restore.yaml on a scratch volume. If it completes, the pod is admitted, the image is
# available, and the backup is intact and fits. Keep the image, the size and the storage class the same in both files.
apiVersion: batch/v1
kind: Job
metadata:
  name: clog-restore-check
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
          ephemeral:
            volumeClaimTemplate:
              spec:
                accessModes: [ReadWriteOnce]
                resources:
                  requests: {storage: 10Gi}
