{{- with .Values.secret }}
{{- if not .existing }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $.Release.Name }}
  namespace: {{ $.Release.Namespace }}
stringData:
  cluster.key: {{ required "secret.clusterKey or secret.existing is required" .clusterKey | quote }}
  ops-tokens: {{ required "secret.opsTokens or secret.existing is required" .opsTokens | quote }}
  redis-url: {{ required "secret.redisURL or secret.existing is required" .redisURL | quote }}
  {{- if or .backupKey ($.Values.backup | default dict).to }}
  backup.key: {{ required "backup.to requires secret.backupKey or secret.existing" .backupKey | quote }}
  {{- end }}
  {{- if or .playersPEM (include "limpet.needsPEM" $) }}
  players.pem: {{ required "secret.playersPEM, secret.existing or gateways.guests is required" .playersPEM | quote }}
  {{- end }}
{{- end }}
{{- end }}
