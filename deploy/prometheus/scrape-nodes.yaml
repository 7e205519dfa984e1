# Scrape jobs for prometheus.yml, in place of scrape.yaml, if Prometheus reaches the operations listener of every node.
# The token needs the read role ("read TOKEN" in --ops-token-file).
# The alerts require job names that start with limpet. Give each cluster its own cluster label.
# Isolated kinds (--isolate) are separate targets, on every third port from --isolate-ports: the third, sixth and so on.
scrape_configs:
  - job_name: limpet-hosts
    authorization: { credentials_file: /etc/prometheus/limpet.token }
    static_configs: [{ targets: ["10.0.0.11:7402", "10.0.0.12:7402"], labels: { cluster: game } }]
  - job_name: limpet-gateways
    authorization: { credentials_file: /etc/prometheus/limpet.token }
    static_configs: [{ targets: ["10.0.0.21:7412"], labels: { cluster: game } }]
