# Three members of a cluster named clog: kubectl apply -k deploy/kubernetes. docs/operate/kubernetes.md explains it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: clog # cert-manager/members.yaml has it, too
resources:
  - base
components:
  - cert-manager # without it, make the secrets by clog cert
  # - monitoring # a ServiceMonitor for Prometheus' operator
  # - mount      # the log as files on each node; privileged
  # - jwt        # tokens of service accounts or another issuer
# images:
#   - {name: clog, newName: images.example.com/clog, newTag: 0.5.0}
