# Anyone who can read the secret clog-ca can become a member.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: clog-self
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: clog-ca
spec:
  isCA: true
  commonName: clog
  secretName: clog-ca
  duration: 87600h
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never} # a renewal must keep the CA's key
  issuerRef: {name: clog-self, kind: Issuer}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: clog-ca
spec:
  ca: {secretName: clog-ca}
