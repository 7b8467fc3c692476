# Gives each member a DNS name, such as clog-0.clog-peers, even before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: clog-peers
  labels: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog, app.kubernetes.io/component: peers}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog}
  ports:
    - {name: peers, port: 7400, targetPort: peers}
    - {name: grpc, port: 8400, targetPort: grpc}
    - {name: https, port: 8443, targetPort: https}
    - {name: kafka, port: 9092, targetPort: kafka}
---
# Sends clients to any member that is ready.
apiVersion: v1
kind: Service
metadata:
  name: clog
  labels: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog, app.kubernetes.io/component: clients}
spec:
  selector: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog}
  ports:
    - {name: grpc, port: 8400, targetPort: grpc}
    - {name: https, port: 8443, targetPort: https}
    - {name: kafka, port: 9092, targetPort: kafka}
