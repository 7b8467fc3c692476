{{- $history := .Values.history | default dict }}
{{- if $history.logs }}
# It connects as the client 'history'. An access list must grant it 'admin' and 'consume' on its logs (NOTES.txt).
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-history
  labels: {{ include "clog.labels" . }}
spec:
  schedule: {{ quote $history.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 0 # the next run continues, and the failed pod keeps its messages
      template:
        metadata:
          labels: {clog-client: "true"} # with the members' labels, the Services would send clients here
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          {{- with .Values.imagePullSecrets }}
          imagePullSecrets: {{ toJson . }}
          {{- end }}
          {{- with .Values.nodeSelector }}
          nodeSelector: {{ toJson . }}
          {{- end }}
          {{- with .Values.tolerations }}
          tolerations: {{ toJson . }}
          {{- end }}
          securityContext:
            runAsNonRoot: true
            runAsUser: 7400
            runAsGroup: 7400
            fsGroup: 7400
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: history
              image: {{ .Values.image | default (printf "clog:%s" .Chart.AppVersion) }}
              command: [clog, history, save, --server={{ .Release.Name }}:8400, --tls=/etc/clog/tls]
              args:
                - "--"
                {{- /* Kubernetes expands $(NAME) in arguments, and turns $$ into $. */}}
                {{- range prepend $history.logs ($history.place | default "/history") }}
                - {{ replace "$" "$$" . | toJson }}
                {{- end }}
              {{- if $history.place }}
              env:
                - {name: RCLONE_CONFIG, value: /etc/clog/rclone/rclone.conf}
                - {name: HOME, value: /tmp}
              {{- end }}
              resources: {{ toJson ($history.resources | default dict) }}
              securityContext:
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: tls, mountPath: /etc/clog/tls, readOnly: true}
                {{- if $history.place }}
                - {name: rclone, mountPath: /etc/clog/rclone, readOnly: true}
                - {name: tmp, mountPath: /tmp}
                {{- else }}
                - {name: history, mountPath: /history}
                {{- end }}
          volumes:
            - name: tls
              secret: {secretName: {{ .Release.Name }}-history-tls, defaultMode: 0440}
            {{- if $history.place }}
            - name: rclone
              secret: {secretName: {{ quote $history.rcloneSecret }}, defaultMode: 0440}
            - name: tmp # rclone's cache, and uploads to stores that cannot take a stream
              emptyDir: {}
            {{- else }}
            - name: history
              persistentVolumeClaim: {claimName: {{ quote $history.claim }}}
            {{- end }}
{{- if .Values.certManager }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ .Release.Name }}-history
spec:
  secretName: {{ .Release.Name }}-history-tls
  uris: [clog://{{ .Values.cluster }}/client/history]
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {name: {{ .Release.Name }}-ca, kind: Issuer}
{{- end }}
{{- end }}
