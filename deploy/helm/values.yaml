# Chart values. An image and the secrets are required. See docs/operations/kubernetes.md.

# Your game's image from "limpet build --image", such as registry.example/mygame:v1.0.0, or Limpet's own.
image: ""
imagePullPolicy: ""
imagePullSecrets: [] # such as [{ name: registry }]

# The cluster name.
cluster: game

# Credentials. "existing" names a Secret with the keys cluster.key, ops-tokens, redis-url, backup.key
# if backup.to is set, and players.pem if gateways.authKeys names it. If it is empty, the chart creates one.
secret:
  existing: ""
  clusterKey: "" # openssl rand -hex 32
  opsTokens: "" # one per line: ROLE TOKEN NAME, as in "destroy 2f0c... admin"
  # Redis needs appendonly yes, appendfsync always and maxmemory-policy noeviction.
  # Room hosts check that when they start.
  redisURL: "" # redis://default:PASSWORD@redis:6379/0
  playersPEM: "" # public key that verifies player tokens; optional with guests, JWKS or tickets
  backupKey: "" # from "mygame backup --new-key", or --print-key of the server that used the bucket

# One host sends an encrypted backup to this bucket every minute. It needs your game's image. Give the hosts
# AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY with hosts.envFrom. See docs/operations/backup.md.
backup:
  storage: 3Gi # the ephemeral storage that each host then requests; allow three times the stored data
  to: "" # s3://my-bucket/mygame?endpoint=https://s3.example

hosts:
  image: "" # if different
  replicas: 3
  maxReplicas: 0 # a value above replicas enables autoscaling on limpet_capacity_used
  drainDeadline: 120 # seconds for rooms to migrate before a pod terminates
  # Size of /dev/shm, which holds the rooms during a restart in place. Allow as much as they use
  # in memory. It counts against the memory limit. The Kubernetes default is 64 MiB.
  sharedMemory: 2Gi
  resources:
    requests: { cpu: "1", memory: 2Gi }
    limits: { memory: 4Gi }
  # Your game's variables, and any from "roomd --help". A value is text or { valueFrom: ... }.
  env: {}
  envFrom: [] # such as [{ secretRef: { name: mygame } }]
  # These are the pod's or container's fields of the same names.
  podLabels: {}
  podAnnotations: {}
  serviceAccountName: ""
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: [] # by default across nodes; labelSelector defaults to these pods
  volumes: []
  volumeMounts: []

gateways:
  image: "" # if different
  replicas: 2
  maxReplicas: 0 # a value above replicas enables autoscaling on limpet_capacity_used
  drainSpread: 30 # seconds over which a terminating pod's players reconnect to other pods
  guests: false # admits players without a token, each with a lasting identity
  # Algorithm and key for player tokens, or "" for none. The file is the Secret's players.pem.
  authKeys: ES256:/etc/limpet/players.pem
  origins: "" # allowed web origins, if the page is served elsewhere
  # Required: the network of the ingress controller's or Gateway's pods, or "" without a proxy. They may name a player's address.
  # trustedProxies: 10.244.0.0/16
  # If other pods share that network, admit only the proxy's to the players' port. These are the peers of a NetworkPolicy.
  admitFrom: [] # such as [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: gateway } } }]
  resources:
    requests: { cpu: "1", memory: 1Gi }
    limits: { memory: 2Gi }
  env: {} # any variable from "gatewayd --help"
  envFrom: []
  # These are the pod's or container's fields of the same names.
  podLabels: {}
  podAnnotations: {}
  serviceAccountName: ""
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: [] # by default across nodes; labelSelector defaults to these pods
  volumes: []
  volumeMounts: []

# Leaves the replica counts of autoscaled workloads out. For tools that cannot read the current
# counts, such as Argo CD; see docs/operations/kubernetes.md before you set it.
omitReplicas: false

# Players enter through a Gateway API route, an Ingress, or your own load balancer in front of the
# gateways' Service. It terminates TLS. The route and the Ingress are created if their host is set.
route:
  host: "" # game.example
  parentRefs: [] # such as [{ name: public, namespace: gateway, sectionName: https }]
  # 0s lets downloads and event streams last; Envoy's default is 15 s. Set it to null if your Gateway rejects timeouts.
  timeouts: { request: 0s }
  annotations: {}

ingress:
  host: "" # game.example
  className: nginx
  tlsSecret: "" # the Secret with the host's certificate; optional unless className is nginx
  annotations:
    # Gateways ping idle clients every few seconds. These timeouts matter only if --heartbeat is minutes.
    nginx.ingress.kubernetes.io/proxy-read-timeout: "3600"
    nginx.ingress.kubernetes.io/proxy-send-timeout: "3600"
    # The game's HTTP routes accept 32 MiB; the controller's default is 1 MB.
    nginx.ingress.kubernetes.io/proxy-body-size: 32m

# Restricts the gossip and link ports to hosts and gateways. Without it, only the cluster
# secret protects them.
networkPolicy: true

# Service discovery for the Prometheus Operator.
podMonitor:
  tokenSecret: "" # a Secret whose key "token" holds a read token ("read TOKEN prometheus" in ops-tokens)
  labels: {} # labels that your Prometheus uses to select monitors
