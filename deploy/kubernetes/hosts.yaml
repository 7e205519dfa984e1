# Made from ../helm by "make manifests".
# Room hosts. On SIGTERM a host drains: its rooms migrate before the pod terminates.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: limpet-hosts
  namespace: limpet
spec:
  serviceName: limpet-hosts
  replicas: 3
  podManagementPolicy: Parallel
  minReadySeconds: 10
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels: { app: limpet-hosts }
  template:
    metadata:
      labels:
        app: limpet-hosts
    spec:
      # LIMPET_DRAIN_DEADLINE, plus 10 s to save the remaining rooms, plus 10 s.
      terminationGracePeriodSeconds: 140
      enableServiceLinks: false # service link variables would also start with LIMPET_
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app: limpet-hosts
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
      containers:
        - name: roomd
          image: limpet
          command: [/usr/local/bin/roomd]
          args: [--gossip, ":7400", --link, ":7401", --ops, ":7402"]
          env:
            - name: LIMPET_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: LIMPET_ADVERTISE
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: LIMPET_CLUSTER
              value: game
            - name: LIMPET_JOIN
              value: limpet-hosts-0.limpet-hosts:7400,limpet-hosts-1.limpet-hosts:7400,limpet-hosts-2.limpet-hosts:7400
            - name: LIMPET_CLUSTER_KEY_FILE
              value: /etc/limpet/cluster.key
            - name: LIMPET_OPS_TOKEN_FILE
              value: /etc/limpet/ops-tokens
            - name: LIMPET_LOG_FORMAT
              value: json
            - name: LIMPET_REDIS
              valueFrom:
                secretKeyRef:
                  key: redis-url
                  name: limpet
            - name: LIMPET_DRAIN_DEADLINE
              value: 120s
            - name: "LIMPET_MAX_ROOMS"
              value: "20000"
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
          resources:
            limits:
              memory: 4Gi
            requests:
              cpu: "1"
              memory: 2Gi
          volumeMounts:
            - { name: secrets, mountPath: /etc/limpet, readOnly: true }
            - { name: shm, mountPath: /dev/shm }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: secrets
          secret: { secretName: limpet, defaultMode: 0440 }
        # Holds the rooms during a restart in place. The default size would be 64 MiB.
        - name: shm
          emptyDir: { medium: Memory, sizeLimit: 2Gi }
