{{- /* Settings shared by host and gateway pods. */}}

{{- define "limpet.secret" }}{{ .Values.secret.existing | default .Release.Name }}{{ end }}

{{- /* Formats a variable's value. Without toJson, a million would become 1e+06. */}}
{{- define "limpet.value" }}{{ kindIs "string" . | ternary . (toJson .) | quote }}{{ end }}

{{- /*
The replicas field of a workload; takes (list $ PART KIND). Removing the field resets it to 1, so with
autoscaling it keeps the current count. It is dropped only when that is harmless: Helm uses server-side
apply, and the autoscaler has become the field's owner.
*/}}
{{- define "limpet.replicas" }}
{{- $root := index . 0 }}
{{- $part := index $root.Values (index . 1) }}
{{- if not $part.maxReplicas -}}
replicas: {{ $part.replicas }}
{{- else if not $root.Values.omitReplicas }}
{{- $live := lookup "apps/v1" (index . 2) $root.Release.Namespace (print $root.Release.Name "-" (index . 1)) }}
{{- $applied := false }}
{{- $scaled := false }}
{{- range dig "metadata" "managedFields" list $live }}
{{- $applied = or $applied (eq .operation "Apply") }}
{{- $scaled = or $scaled (eq (dig "subresource" "" .) "scale") }}
{{- end }}
{{- if not (and $applied $scaled) -}}
replicas: {{ dig "spec" "replicas" 0 $live | default $part.replicas }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The value of --auth-keys. A Secret that the chart creates without playersPEM has no key. */}}
{{- define "limpet.authKeys" }}
{{- with .Values.gateways }}
{{- $env := .env | default dict }}
{{- $other := or .guests $env.LIMPET_AUTH_JWKS $env.LIMPET_AUTH_TICKETS }}
{{- $keyless := not (or $.Values.secret.existing $.Values.secret.playersPEM) }}
{{- if not (and $other $keyless (contains "/etc/limpet/players.pem" (.authKeys | default ""))) }}{{ .authKeys }}{{ end }}
{{- end }}
{{- end }}

{{- /* Not empty if gateways read the Secret's players.pem. */}}
{{- define "limpet.needsPEM" }}
{{- if contains "/etc/limpet/players.pem" (print (include "limpet.authKeys" .) .Values.gateways.env) }}yes{{ end }}
{{- end }}

{{- /* A pod's metadata; takes (list $ PART). */}}
{{- define "limpet.podMetadata" }}
{{- $root := index . 0 }}
{{- $part := index $root.Values (index . 1) -}}
labels:
  {{- merge (dict "app" (print $root.Release.Name "-" (index . 1))) ($part.podLabels | default dict) | toYaml | nindent 2 }}
{{- with $part.podAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- /* A pod's security and scheduling; takes (list $ PART). */}}
{{- define "limpet.pod" }}
{{- $root := index . 0 }}
{{- $part := index $root.Values (index . 1) -}}
enableServiceLinks: false # service link variables would also start with LIMPET_
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  fsGroup: 65532
  seccompProfile: { type: RuntimeDefault }
{{- with $root.Values.imagePullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- range $field := list "serviceAccountName" "priorityClassName" "nodeSelector" "tolerations" "affinity" }}
{{- with index $part $field }}
{{ dict $field . | toYaml }}
{{- end }}
{{- end }}
{{- $own := dict "labelSelector" (dict "matchLabels" (dict "app" (print $root.Release.Name "-" (index . 1)))) }}
{{- $spread := list (dict "maxSkew" 1 "topologyKey" "kubernetes.io/hostname" "whenUnsatisfiable" "ScheduleAnyway") }}
topologySpreadConstraints:
  {{- range $part.topologySpreadConstraints | default $spread }}
  - {{ mustMergeOverwrite (dict) . (hasKey . "labelSelector" | ternary dict $own) | toYaml | nindent 4 | trim }}
  {{- end }}
{{- end }}

{{- /*
A container's environment; takes (list PART-VALUES CHART-VARIABLES). The user's variables replace the
chart's, because Kubernetes rejects duplicates.
*/}}
{{- define "limpet.environment" }}
{{- $part := index . 0 }}
{{- $own := $part.env | default dict -}}
env:
  {{- range index . 1 | fromYamlArray }}
  {{- if not (hasKey $own .name) }}
  - {{ toYaml . | nindent 4 | trim }}
  {{- end }}
  {{- end }}
  {{- range $name, $value := $own }}
  - name: {{ $name | quote }}
    {{- if kindIs "map" $value }}
    {{- toYaml $value | nindent 4 }}
    {{- else if and (kindIs "float64" $value) (or (ge (float64 $value) 1e15) (le (float64 $value) -1e15)) }}
    {{- fail (print "put the value of " $name " in quotes: Helm rounds numbers of more than 15 digits") }}
    {{- else }}
    value: {{ include "limpet.value" $value }}
    {{- end }}
  {{- end }}
{{- with $part.envFrom }}
envFrom:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "limpet.env" -}}
- name: LIMPET_NAME
  valueFrom: { fieldRef: { fieldPath: metadata.name } }
- name: LIMPET_ADVERTISE
  valueFrom: { fieldRef: { fieldPath: status.podIP } }
- name: LIMPET_CLUSTER
  value: {{ .Values.cluster | quote }}
- name: LIMPET_JOIN
  value: {{ range $i := until (min 3 .Values.hosts.replicas | int) }}{{ if $i }},{{ end }}{{ $.Release.Name }}-hosts-{{ $i }}.{{ $.Release.Name }}-hosts:7400{{ end }}
- name: LIMPET_CLUSTER_KEY_FILE
  value: /etc/limpet/cluster.key
- name: LIMPET_OPS_TOKEN_FILE
  value: /etc/limpet/ops-tokens
- name: LIMPET_LOG_FORMAT
  value: json
{{- end }}

{{- define "limpet.hostEnv" -}}
{{ include "limpet.env" . }}
- name: LIMPET_REDIS
  valueFrom: { secretKeyRef: { name: {{ include "limpet.secret" . | quote }}, key: redis-url } }
- name: LIMPET_DRAIN_DEADLINE
  value: {{ .Values.hosts.drainDeadline }}s
{{- with (.Values.backup | default dict).to }}
- name: LIMPET_BACKUP_TO
  value: {{ quote . }}
- name: LIMPET_BACKUP_KEY
  value: /etc/limpet/backup.key
{{- end }}
{{- end }}

{{- define "limpet.gatewayEnv" -}}
{{ include "limpet.env" . }}
{{- if kindIs "invalid" .Values.gateways.trustedProxies }}
{{- fail "gateways.trustedProxies is required: the network of the proxy in front of the gateways, or \"\" if there is none" }}
{{- end }}
{{- with .Values.gateways.trustedProxies }}
- name: LIMPET_TRUSTED_PROXIES
  value: {{ quote . }}
{{- end }}
{{- $host := .Values.ingress.host | default (.Values.route | default dict).host }}
{{- with .Values.gateways.origins | default (and $host (print "https://" $host)) }}
- name: LIMPET_ORIGINS
  value: {{ quote . }}
{{- end }}
{{- with include "limpet.authKeys" . }}
- name: LIMPET_AUTH_KEYS
  value: {{ quote . }}
{{- end }}
{{- if .Values.gateways.guests }}
- name: LIMPET_GUESTS
  value: "true"
{{- end }}
- name: LIMPET_DRAIN_SPREAD
  value: {{ .Values.gateways.drainSpread }}s
{{- end }}

{{- define "limpet.container" -}}
{{- with .Values.imagePullPolicy -}}
imagePullPolicy: {{ . }}
{{ end -}}
# Only a process that hangs is restarted. One that awaits the store or a rehearsal responds to /healthz, and is not ready.
startupProbe:
  httpGet: { path: /healthz, port: ops }
  periodSeconds: 1
  failureThreshold: 60
livenessProbe:
  httpGet: { path: /healthz, port: ops }
  periodSeconds: 5
  timeoutSeconds: 3
  failureThreshold: 6
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}
