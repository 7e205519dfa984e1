{{- with .Values.route }}
{{- if .host }}
# The Gateway API route for players; its Gateway terminates TLS.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ $.Release.Name }}-gateways
  namespace: {{ $.Release.Namespace }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  parentRefs:
    {{- .parentRefs | default "" | required "route.parentRefs is required: name the Gateway that terminates TLS" | toYaml | nindent 4 }}
  hostnames: [{{ .host | quote }}]
  rules:
    - backendRefs:
        - { name: {{ $.Release.Name }}-gateways, port: 80 }
      {{- with .timeouts }}
      timeouts:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
