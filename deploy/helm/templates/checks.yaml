{{- /* Refuses values that would break the cluster, before Helm changes anything. Creates no objects. */}}
{{- $replicas := int .Values.replicas }}
{{- $removed := .Values.removedMembers | default list }}
{{- $jwt := .Values.jwt | default dict }}
{{- $keep := "An upgrade with --set or --values resets all other values, unless it has --reset-then-reuse-values." }}

{{- if and (or $jwt.issuer $jwt.audience) (not $jwt.keysConfigMap) }}
  {{- fail "jwt.issuer and jwt.audience need jwt.keysConfigMap" }}
{{- end }}

{{- $history := .Values.history | default dict }}
{{- if and $history.place $history.claim }}
  {{- fail "set either history.place or history.claim, not both" }}
{{- else if ne (empty $history.place) (empty $history.rcloneSecret) }}
  {{- fail "history.place and history.rcloneSecret need each other" }}
{{- else if and $history.logs (not (or $history.place $history.claim)) }}
  {{- fail "history.logs needs history.place or history.claim" }}
{{- else if and (or $history.place $history.claim) (not $history.logs) }}
  {{- fail "history.logs is empty: name the logs to save, or '*' for all" }}
{{- end }}

{{- /* A name left in the list would approve the next shrink, too. */}}
{{- range $i := until $replicas }}
  {{- $member := printf "%s-%d" $.Release.Name $i }}
  {{- if has $member $removed }}
    {{- fail (printf "replicas=%d includes %s, which is in removedMembers. To add it again, delete its PersistentVolumeClaim and remove it from that list." $replicas $member) }}
  {{- end }}
{{- end }}

{{- /* Members are counted by --join, since spec.replicas is 0 while a cluster is stopped. Without a server lookup finds nothing. */}}
{{- $members := 0 }}
{{- range dig "spec" "template" "spec" "containers" list (lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name) }}
  {{- range .args }}
    {{- if and (eq $members 0) (hasPrefix "--join=" .) }}
      {{- $members = len (splitList "," .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* Even 3 of 5 are too few: the upgrade restarts each remaining pod, which leaves 2. */}}
{{- $going := list }}
{{- range $i := untilStep $replicas $members 1 }}
  {{- $going = append $going (printf "%s-%d" $.Release.Name $i) }}
{{- end }}
{{- range $going }}
  {{- if not (has . $removed) }}
    {{- fail (printf "This would shrink the cluster from %d members to %d, and could lose its majority. %s To shrink it, run 'clog member remove' for %s first, then add --set 'removedMembers={%s}'." $members $replicas $keep (join " and " $going) (join "," $going)) }}
  {{- end }}
{{- end }}

{{- if and .Release.IsUpgrade .Values.certManager (.Capabilities.APIVersions.Has "cert-manager.io/v1") }}
  {{- $name := dig "spec" "commonName" .Values.cluster (lookup "cert-manager.io/v1" "Certificate" .Release.Namespace (printf "%s-ca" .Release.Name)) }}
  {{- if ne $name .Values.cluster }}
    {{- fail (printf "This would rename the cluster from %s to %s, and its members would refuse the new certificates. %s" $name .Values.cluster $keep) }}
  {{- end }}
{{- end }}
