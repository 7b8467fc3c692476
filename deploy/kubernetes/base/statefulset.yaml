apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: clog
  labels: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog}
spec:
  replicas: 3
  serviceName: clog-peers
  podManagementPolicy: Parallel # the first start needs all pods; updates still replace one at a time
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog}
  template:
    metadata:
      labels: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # clogd would read the CLOG_... variables as options
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: clog, app.kubernetes.io/instance: clog}
      containers:
        - name: clogd
          image: clog:0.9.0
          command: [clogd]
          args:
            - --data=/var/lib/clog/data
            - --peer=0.0.0.0:7400
            - --advertise=$(POD_NAME).clog-peers.$(POD_NAMESPACE).svc:7400
            - --join=clog-0.clog-peers.$(POD_NAMESPACE).svc:7400,clog-1.clog-peers.$(POD_NAMESPACE).svc:7400,clog-2.clog-peers.$(POD_NAMESPACE).svc:7400
            - --bootstrap
            - --grpc=0.0.0.0:8400
            - --http=0.0.0.0:8443
            - --kafka=0.0.0.0:9092 # advertised to clients with the host of --advertise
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
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 2048Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/clog}
            - {name: tls, mountPath: /etc/clog/tls, readOnly: true}
      volumes:
        - name: tls
          projected:
            defaultMode: 0440
            sources: # a folder for each member
              - secret:
                  name: clog-0-tls
                  items:
                    - {key: ca.crt, path: clog-0/ca.crt}
                    - {key: tls.crt, path: clog-0/tls.crt}
                    - {key: tls.key, path: clog-0/tls.key}
              - secret:
                  name: clog-1-tls
                  items:
                    - {key: ca.crt, path: clog-1/ca.crt}
                    - {key: tls.crt, path: clog-1/tls.crt}
                    - {key: tls.key, path: clog-1/tls.key}
              - secret:
                  name: clog-2-tls
                  items:
                    - {key: ca.crt, path: clog-2/ca.crt}
                    - {key: tls.crt, path: clog-2/tls.crt}
                    - {key: tls.key, path: clog-2/tls.key}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
