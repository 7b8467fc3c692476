# One certificate for each member, identified by its URI. Clients check the DNS names, in which the second 'clog' is the namespace.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: clog-0
spec:
  secretName: clog-0-tls
  uris: [clog://clog/member/clog-0]
  dnsNames: [clog, clog.clog, clog.clog.svc, clog-0.clog-peers.clog.svc]
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {name: clog-ca, kind: Issuer}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: clog-1
spec:
  secretName: clog-1-tls
  uris: [clog://clog/member/clog-1]
  dnsNames: [clog, clog.clog, clog.clog.svc, clog-1.clog-peers.clog.svc]
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {name: clog-ca, kind: Issuer}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: clog-2
spec:
  secretName: clog-2-tls
  uris: [clog://clog/member/clog-2]
  dnsNames: [clog, clog.clog, clog.clog.svc, clog-2.clog-peers.clog.svc]
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {name: clog-ca, kind: Issuer}
