# Takes a backup every night, into an existing PersistentVolumeClaim named backup.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: clog-backup
spec:
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        metadata:
          labels: {clog-client: "true"}
        spec:
          restartPolicy: OnFailure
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
            - name: backup
              image: clog:0.9.0
              command: [clog, backup, /backup/clog, --server=clog:8400, --tls=/etc/clog/tls]
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: backup, mountPath: /backup}
                - {name: tls, mountPath: /etc/clog/tls, readOnly: true}
          volumes:
            - name: backup
              persistentVolumeClaim: {claimName: backup}
            - name: tls
              secret: {secretName: clog-ops-tls, defaultMode: 0400}
