# Prometheus connects as the client 'metrics'. If you have an access list, grant it the right 'observe'.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: clog
  labels: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog}
spec:
  jobLabel: app.kubernetes.io/name # job="clog", which the alerts and the dashboard select
  selector:
    matchLabels: {app.kubernetes.io/instance: clog, app.kubernetes.io/component: peers}
  endpoints:
    - port: https
      path: /metrics
      scheme: https
      relabelings: # set the label 'cluster' to NAMESPACE/RELEASE
        - sourceLabels: [__meta_kubernetes_namespace, __meta_kubernetes_service_label_app_kubernetes_io_instance]
          separator: /
          targetLabel: cluster
      tlsConfig:
        serverName: clog
        ca: {secret: {name: clog-metrics-tls, key: ca.crt}}
        cert: {secret: {name: clog-metrics-tls, key: tls.crt}}
        keySecret: {name: clog-metrics-tls, key: tls.key}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: clog-metrics
spec:
  secretName: clog-metrics-tls
  uris: [clog://clog/client/metrics]
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {name: clog-ca, kind: Issuer}
