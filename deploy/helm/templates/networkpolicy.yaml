{{- if .Values.networkPolicy }}
# Hosts and gateways may reach each other on any port, because isolated kinds use their own
# ports. Other sources reach only the player port and the token-protected operations ports.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  namespace: {{ .Release.Namespace }}
spec:
  podSelector: &cluster
    matchExpressions: [{ key: app, operator: In, values: [{{ .Release.Name }}-hosts, {{ .Release.Name }}-gateways] }]
  policyTypes: [Ingress]
  ingress:
    - from: [{ podSelector: *cluster }]
    - ports: [{ port: ops }]
    - ports: [{ port: players }]
      {{- with .Values.gateways.admitFrom }}
      from: {{ toJson . }}
      {{- end }}
{{- end }}
