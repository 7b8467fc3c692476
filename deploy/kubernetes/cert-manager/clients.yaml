# An administrator's certificate. For another client, copy it and change the name.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: clog-ops
spec:
  secretName: clog-ops-tls
  uris: [clog://clog/client/ops]
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {name: clog-ca, kind: Issuer}
