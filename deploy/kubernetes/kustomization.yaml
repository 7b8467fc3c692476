# Three members of a cluster named clog: kubectl apply -k deploy/kubernetes. docs/operate/kubernetes.md explains it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: clog # if you change this, also edit cert-manager/members.yaml
resources:
  - base
components:
  - cert-manager # without this, create the secrets yourself with 'clog cert'
  # - monitoring # a ServiceMonitor for the Prometheus operator
  # - mount      # mounts the logs on each member's node; privileged
  # - jwt        # accepts tokens of service accounts or another issuer
# images:
#   - {name: clog, newName: images.example.com/clog, newTag: 0.9.0}
