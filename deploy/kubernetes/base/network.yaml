apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: clog
  labels: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog}
  policyTypes: [Ingress]
  ingress:
    - from: # the other members
        - podSelector:
            matchLabels: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog}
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
            matchLabels: {kubernetes.io/metadata.name: monitoring}
      ports:
        - {port: https}
