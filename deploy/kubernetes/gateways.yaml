# Made from ../helm by "make manifests".
# Gateways, behind a proxy that terminates TLS. On SIGTERM, clients reconnect to other pods, spread
# over LIMPET_DRAIN_SPREAD.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: limpet-gateways
  namespace: limpet
spec:
  replicas: 2
  minReadySeconds: 10
  strategy:
    type: RollingUpdate
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  selector:
    matchLabels: { app: limpet-gateways }
  template:
    metadata:
      labels:
        app: limpet-gateways
    spec:
      # preStop (5 s) plus LIMPET_DRAIN_SPREAD plus 25 s.
      terminationGracePeriodSeconds: 60
      enableServiceLinks: false # service link variables would also start with LIMPET_
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app: limpet-gateways
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
      containers:
        - name: gatewayd
          image: limpet
          command: [/usr/local/bin/gatewayd]
          args: [--gossip, ":7410", --link, ":7411", --ops, ":7412", --listen, ":8080", --insecure-no-tls]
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
            - name: LIMPET_TRUSTED_PROXIES
              value: 192.0.2.0/24
            - name: LIMPET_ORIGINS
              value: https://game.example
            - name: LIMPET_AUTH_KEYS
              value: ES256:/etc/limpet/players.pem
            - name: LIMPET_DRAIN_SPREAD
              value: 30s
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
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 1Gi
          volumeMounts:
            - { name: secrets, mountPath: /etc/limpet, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: secrets
          secret:
            secretName: limpet
            defaultMode: 0440
            items: # gateways do not get the Redis password
              - { key: cluster.key, path: cluster.key }
              - { key: ops-tokens, path: ops-tokens }
              - { key: players.pem, path: players.pem }
