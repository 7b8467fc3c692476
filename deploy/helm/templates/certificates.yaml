{{- if .Values.certManager }}
# Anyone who can read the secret {{ .Release.Name }}-ca can become a member.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ .Release.Name }}-self
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ .Release.Name }}-ca
spec:
  isCA: true
  commonName: {{ .Values.cluster }}
  secretName: {{ .Release.Name }}-ca
  duration: 87600h
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never} # a renewal must keep the CA's key
  issuerRef: {name: {{ .Release.Name }}-self, kind: Issuer}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ .Release.Name }}-ca
spec:
  ca: {secretName: {{ .Release.Name }}-ca}
{{- range $i := until (int .Values.replicas) }}
{{- $member := printf "%s-%d" $.Release.Name $i }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $member }}
spec:
  secretName: {{ $member }}-tls
  uris: [clog://{{ $.Values.cluster }}/member/{{ $member }}]
  dnsNames:
    - {{ $.Release.Name }}
    - {{ $.Release.Name }}.{{ $.Release.Namespace }}
    - {{ $.Release.Name }}.{{ $.Release.Namespace }}.svc
    - {{ $member }}.{{ $.Release.Name }}-peers.{{ $.Release.Namespace }}.svc
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {name: {{ $.Release.Name }}-ca, kind: Issuer}
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ .Release.Name }}-ops
spec:
  secretName: {{ .Release.Name }}-ops-tls
  uris: [clog://{{ .Values.cluster }}/client/ops]
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {name: {{ .Release.Name }}-ca, kind: Issuer}
{{- end }}
