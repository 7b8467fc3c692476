{{- $jwt := .Values.jwt | default dict -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "clog.labels" . }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}-peers
  podManagementPolicy: Parallel # the first start needs all pods; updates still replace one at a time
  minReadySeconds: 10
  selector:
    matchLabels: {{ include "clog.labels" . }}
  template:
    metadata:
      {{- if .Values.hostMount }}
      labels: {{ include "clog.labels" . | trimSuffix "}" }}, clog-host-mount: "true"}
      {{- else }}
      labels: {{ include "clog.labels" . }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # clogd would read the CLOG_... variables as options
      terminationGracePeriodSeconds: 60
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
        runAsNonRoot: {{ not .Values.hostMount }}
        runAsUser: {{ if .Values.hostMount }}0{{ else }}7400{{ end }}
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{- if .Values.hostMount }}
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
                matchLabels: {{ include "clog.labels" . }}
      {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "clog.labels" . }}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "clog.labels" . }}
      containers:
        - name: clogd
          image: {{ .Values.image | default (printf "clog:%s" .Chart.AppVersion) }}
          command: [clogd]
          args:
            - --data=/var/lib/clog/data
            - --peer=0.0.0.0:7400
            - --advertise=$(POD_NAME).{{ .Release.Name }}-peers.$(POD_NAMESPACE).svc:7400
            - --join={{ include "clog.join" . }}
            - --bootstrap
            - --grpc=0.0.0.0:8400
            - --http=0.0.0.0:8443
            - --kafka=0.0.0.0:9092 # advertised to clients with the host of --advertise
            {{- if .Values.hostMount }}
            - --mount=/run/clog/log
            - --allow-other
            {{- end }}
            {{- if $jwt.keysConfigMap }}
            - --jwt-keys=/etc/clog/keys
            {{- end }}
            {{- with $jwt.issuer }}
            - {{ print "--jwt-issuer=" . | quote }}
            {{- end }}
            {{- with $jwt.audience }}
            - {{ print "--jwt-audience=" . | quote }}
            {{- end }}
            {{- with .Values.plaintextFrom }}
            - {{ print "--plaintext-from=" (join "," .) | quote }}
            {{- $service := printf "%s.%s" $.Release.Name $.Release.Namespace }}
            - --http-name={{ $.Release.Name }}:8443,{{ $service }}:8443,{{ $service }}.svc:8443,{{ $service }}.svc.cluster.local:8443
            {{- end }}
            {{- range .Values.args }}
            - {{ . | quote }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: CLOG_TLS, value: /etc/clog/tls/$(POD_NAME)} # for clogd, and for clog under kubectl exec
            - {name: CLOG_SERVER, value: "127.0.0.1:8400"}
          ports:
            - {name: peers, containerPort: 7400}
            - {name: grpc, containerPort: 8400}
            - {name: https, containerPort: 8443}
            - {name: kafka, containerPort: 9092}
          startupProbe: # opening a log can take a while
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: https, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          lifecycle:
            preStop: # wait until the Service stops routing here; on SIGTERM a leader hands over
              exec: {command: [sleep, "5"]}
          resources: {{ toJson .Values.resources }}
          securityContext:
            readOnlyRootFilesystem: true
            {{- if .Values.hostMount }}
            privileged: true
            allowPrivilegeEscalation: true
            {{- else }}
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            {{- end }}
          volumeMounts:
            {{- if .Values.hostMount }}
            - {name: mount, mountPath: /run/clog, mountPropagation: Bidirectional}
            {{- end }}
            - {name: data, mountPath: /var/lib/clog}
            - {name: tls, mountPath: /etc/clog/tls, readOnly: true}
            {{- if $jwt.keysConfigMap }}
            - {name: keys, mountPath: /etc/clog/keys, readOnly: true}
            {{- end }}
      volumes:
        {{- if .Values.hostMount }}
        - name: mount
          hostPath: {path: /run/clog, type: DirectoryOrCreate}
        {{- end }}
        - name: tls
          projected:
            defaultMode: 0440
            sources: # a folder for each member
              {{- range $i := until (int .Values.replicas) }}
              {{- $member := printf "%s-%d" $.Release.Name $i }}
              - secret:
                  name: {{ $member }}-tls
                  items:
                    - {key: ca.crt, path: {{ $member }}/ca.crt}
                    - {key: tls.crt, path: {{ $member }}/tls.crt}
                    - {key: tls.key, path: {{ $member }}/tls.key}
              {{- end }}
        {{- with $jwt.keysConfigMap }}
        - name: keys
          configMap: {name: {{ quote . }}}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
