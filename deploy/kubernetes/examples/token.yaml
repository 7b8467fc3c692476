# A client that logs in with the token of its service account. It needs the ConfigMap clog-authority, with the cluster's ca.crt.
apiVersion: batch/v1
kind: Job
metadata:
  name: clog-hello
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {clog-client: "true"}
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
        - name: hello
          image: clog:0.9.0
          command: [sh, -c, "echo hello | clog append"]
          env:
            - {name: CLOG_SERVER, value: "clog:8400"}
            - {name: CLOG_TLS, value: /etc/clog/login}
            - {name: CLOG_TOKEN_FILE, value: /etc/clog/login/token}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: login, mountPath: /etc/clog/login, readOnly: true}
      volumes:
        - name: login
          projected:
            sources:
              - serviceAccountToken: {path: token, audience: clog} # the cluster's name
              - configMap: {name: clog-authority}
