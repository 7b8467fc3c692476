# Accepts the tokens of service accounts. The ConfigMap clog-jwt-keys must exist; docs/operate/kubernetes.md shows how to create it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: StatefulSet, name: clog}
    patch: |-
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --jwt-keys=/etc/clog/keys}
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --jwt-issuer=https://kubernetes.default.svc.cluster.local # yours may differ
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: keys, mountPath: /etc/clog/keys, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value: {name: keys, configMap: {name: clog-jwt-keys}}
