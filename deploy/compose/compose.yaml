# Two room hosts, two gateways and their Redis on one machine. First:
#   mkdir -m 700 keys && openssl rand -hex 32 > keys/cluster.key
#   echo "destroy $(openssl rand -hex 24) me" > ops-tokens
#   sudo chown -R 65532:65532 keys ops-tokens    # the containers' user
#   docker compose up --build
# Players: ws://localhost:8080 and :8081. Console: http://localhost:7402/console/
# This runs the sample games. For your own, see game.yaml.
name: limpet

x-node: &node
  build: { context: ../.., dockerfile: deploy/Dockerfile }
  image: limpet
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  secrets: [ops-tokens]
  volumes: ["./keys:/var/lib/limpet"] # writable, so that "limpet keys" can rotate the secret
  depends_on: { redis: { condition: service_healthy } }

x-host: &host
  <<: *node
  entrypoint: /usr/local/bin/roomd
  # Holds the rooms during a restart in place, so allow as much as they use in memory.
  # Docker's default of 64 MiB is too small.
  shm_size: 1gb
  # The drain deadline plus 15 s.
  stop_grace_period: 35s
  environment: &host-env
    LIMPET_CLUSTER: compose
    LIMPET_CLUSTER_KEY_FILE: /var/lib/limpet/cluster.key
    LIMPET_GOSSIP: ":7400"
    LIMPET_LINK: ":7401"
    LIMPET_OPS: ":7402"
    LIMPET_OPS_TOKEN_FILE: /run/secrets/ops-tokens
    LIMPET_JOIN: host-1:7400,host-2:7400
    LIMPET_REDIS: redis://redis:6379/0
    LIMPET_DRAIN_DEADLINE: 20s

x-gateway: &gateway
  <<: *node
  entrypoint: /usr/local/bin/gatewayd
  # The drain spread plus 15 s.
  stop_grace_period: 20s
  environment: &gateway-env
    LIMPET_CLUSTER: compose
    LIMPET_CLUSTER_KEY_FILE: /var/lib/limpet/cluster.key
    LIMPET_GOSSIP: ":7410"
    LIMPET_LINK: ":7411"
    LIMPET_OPS: ":7412"
    LIMPET_OPS_TOKEN_FILE: /run/secrets/ops-tokens
    LIMPET_JOIN: host-1:7400,host-2:7400
    LIMPET_LISTEN: ":8080"
    LIMPET_DRAIN_SPREAD: 5s
    # For evaluation only. Behind a proxy that terminates TLS, keep the first setting and
    # replace the second with LIMPET_AUTH_KEYS, LIMPET_ORIGINS and LIMPET_TRUSTED_PROXIES.
    LIMPET_INSECURE_NO_TLS: "true"
    LIMPET_INSECURE_ANONYMOUS: "true"
    LIMPET_DEMO: "true"

services:
  redis:
    image: redis:7
    # Redis holds the rooms, so it must be persistent and must not evict keys.
    command: [redis-server, --appendonly, "yes", --appendfsync, always, --maxmemory-policy, noeviction]
    restart: unless-stopped
    volumes: ["redis:/data"]
    healthcheck: { test: [CMD, redis-cli, ping], interval: 2s, timeout: 2s, retries: 15 }

  host-1:
    <<: *host
    hostname: host-1
    environment: { <<: *host-env, LIMPET_NAME: host-1 }
    ports: ["127.0.0.1:7402:7402"]
  host-2:
    <<: *host
    hostname: host-2
    environment: { <<: *host-env, LIMPET_NAME: host-2 }

  gateway-1:
    <<: *gateway
    environment: { <<: *gateway-env, LIMPET_NAME: gateway-1 }
    ports: ["127.0.0.1:8080:8080"]
  gateway-2:
    <<: *gateway
    environment: { <<: *gateway-env, LIMPET_NAME: gateway-2 }
    ports: ["127.0.0.1:8081:8080"]

secrets:
  ops-tokens: { file: ./ops-tokens }

volumes:
  redis: {}
