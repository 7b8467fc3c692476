apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "clog.labels" . }}
spec:
  podSelector:
    matchLabels: {{ include "clog.labels" . }}
  policyTypes: [Ingress]
  ingress:
    - from: # the other members
        - podSelector:
            matchLabels: {{ include "clog.labels" . }}
      ports:
        - {port: peers}
    - from: # pods of any namespace with this label
        - namespaceSelector: {}
          podSelector:
            matchLabels: {clog-client: "true"}
      ports:
        - {port: grpc}
        - {port: https}
        - {port: kafka}
    - from: # Prometheus
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ .Values.monitoringNamespace }}}
      ports:
        - {port: https}
