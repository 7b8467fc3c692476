{{- if .Values.serviceMonitor }}
# Prometheus connects as the client 'metrics'. If you have an access list, grant it the right 'observe'.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "clog.labels" . }}
spec:
  jobLabel: app.kubernetes.io/name # job="clog", which the alerts and the dashboard select
  selector:
    matchLabels: {app.kubernetes.io/instance: {{ .Release.Name }}, app.kubernetes.io/component: peers}
  endpoints:
    - port: https
      path: /metrics
      scheme: https
      relabelings: # set the label 'cluster' to NAMESPACE/RELEASE
        - sourceLabels: [__meta_kubernetes_namespace, __meta_kubernetes_service_label_app_kubernetes_io_instance]
          separator: /
          targetLabel: cluster
      tlsConfig:
        serverName: {{ .Release.Name }}
        ca: {secret: {name: {{ .Release.Name }}-metrics-tls, key: ca.crt}}
        cert: {secret: {name: {{ .Release.Name }}-metrics-tls, key: tls.crt}}
        keySecret: {name: {{ .Release.Name }}-metrics-tls, key: tls.key}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ .Release.Name }}-metrics
spec:
  secretName: {{ .Release.Name }}-metrics-tls
  uris: [clog://{{ .Values.cluster }}/client/metrics]
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {name: {{ .Release.Name }}-ca, kind: Issuer}
{{- end }}
