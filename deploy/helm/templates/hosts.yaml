# Room hosts. On SIGTERM a host drains: its rooms migrate before the pod terminates.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}-hosts
  namespace: {{ .Release.Namespace }}
spec:
  serviceName: {{ .Release.Name }}-hosts
  {{- with include "limpet.replicas" (list . "hosts" "StatefulSet") }}
  {{ . }}
  {{- end }}
  podManagementPolicy: Parallel
  minReadySeconds: 10
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels: { app: {{ .Release.Name }}-hosts }
  template:
    metadata:
      {{- include "limpet.podMetadata" (list . "hosts") | nindent 6 }}
    spec:
      # LIMPET_DRAIN_DEADLINE, plus 10 s to save the remaining rooms, plus 10 s.
      terminationGracePeriodSeconds: {{ add .Values.hosts.drainDeadline 20 }}
      {{- include "limpet.pod" (list . "hosts") | nindent 6 }}
      containers:
        - name: roomd
          image: {{ .Values.hosts.image | default .Values.image | required "image is required: set your game's image in your registry" }}
          command: [/usr/local/bin/roomd]
          args: [--gossip, ":7400", --link, ":7401", --ops, ":7402"]
          {{- include "limpet.environment" (list .Values.hosts (include "limpet.hostEnv" .)) | nindent 10 }}
          ports:
            - { name: gossip, containerPort: 7400, protocol: TCP }
            - { name: gossip-udp, containerPort: 7400, protocol: UDP }
            - { name: link, containerPort: 7401 }
            - { name: ops, containerPort: 7402 }
          # A command, so that kubectl describe shows what the host awaits, or why its build is refused.
          readinessProbe:
            exec: { command: [/usr/local/bin/limpet, ready, "http://127.0.0.1:7402"] }
            periodSeconds: 5
            timeoutSeconds: 5
          {{- include "limpet.container" . | nindent 10 }}
          resources:
            {{- $resources := deepCopy (.Values.hosts.resources | default dict) }}
            {{- $backup := .Values.backup | default dict }}
            {{- if $backup.to }}
            {{- $resources = merge $resources (dict "requests" (dict "ephemeral-storage" ($backup.storage | default "3Gi"))) }}
            {{- end }}
            {{- toYaml $resources | nindent 12 }}
          volumeMounts:
            - { name: secrets, mountPath: /etc/limpet, readOnly: true }
            - { name: shm, mountPath: /dev/shm }
            - { name: tmp, mountPath: /tmp }
            {{- with .Values.hosts.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- with .Values.hosts.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        - { name: tmp, emptyDir: {} }
        - name: secrets
          secret: { secretName: {{ include "limpet.secret" . }}, defaultMode: 0440 }
        # Holds the rooms during a restart in place. The default size would be 64 MiB.
        - name: shm
          emptyDir: { medium: Memory, sizeLimit: {{ .Values.hosts.sharedMemory }} }
