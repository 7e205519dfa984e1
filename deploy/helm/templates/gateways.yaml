# Gateways, behind a proxy that terminates TLS. On SIGTERM, clients reconnect to other pods, spread
# over LIMPET_DRAIN_SPREAD.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-gateways
  namespace: {{ .Release.Namespace }}
spec:
  {{- with include "limpet.replicas" (list . "gateways" "Deployment") }}
  {{ . }}
  {{- end }}
  minReadySeconds: 10
  strategy:
    type: RollingUpdate
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  selector:
    matchLabels: { app: {{ .Release.Name }}-gateways }
  template:
    metadata:
      {{- include "limpet.podMetadata" (list . "gateways") | nindent 6 }}
    spec:
      # preStop (5 s) plus LIMPET_DRAIN_SPREAD plus 25 s.
      terminationGracePeriodSeconds: {{ add .Values.gateways.drainSpread 30 }}
      {{- include "limpet.pod" (list . "gateways") | nindent 6 }}
      containers:
        - name: gatewayd
          image: {{ .Values.gateways.image | default .Values.image | required "image is required: set your game's image in your registry" }}
          command: [/usr/local/bin/gatewayd]
          args: [--gossip, ":7410", --link, ":7411", --ops, ":7412", --listen, ":8080", --insecure-no-tls]
          {{- include "limpet.environment" (list .Values.gateways (include "limpet.gatewayEnv" .)) | nindent 10 }}
          ports:
            - { name: players, containerPort: 8080 }
            - { name: gossip, containerPort: 7410, protocol: TCP }
            - { name: gossip-udp, containerPort: 7410, protocol: UDP }
            - { name: link, containerPort: 7411 }
            - { name: ops, containerPort: 7412 }
          lifecycle:
            preStop: # wait for load balancers to stop routing here; needs Kubernetes 1.30 or newer
              sleep: { seconds: 5 }
          readinessProbe:
            httpGet: { path: /readyz, port: ops }
            periodSeconds: 2
            timeoutSeconds: 2
          {{- include "limpet.container" . | nindent 10 }}
          resources:
            {{- toYaml .Values.gateways.resources | nindent 12 }}
          volumeMounts:
            - { name: secrets, mountPath: /etc/limpet, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- with .Values.gateways.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- with .Values.gateways.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        - { name: tmp, emptyDir: {} }
        - name: secrets
          secret:
            secretName: {{ include "limpet.secret" . }}
            defaultMode: 0440
            items: # gateways do not get the Redis password
              - { key: cluster.key, path: cluster.key }
              - { key: ops-tokens, path: ops-tokens }
              {{- if include "limpet.needsPEM" . }}
              - { key: players.pem, path: players.pem }
              {{- end }}
