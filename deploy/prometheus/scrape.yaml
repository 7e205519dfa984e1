# A scrape job for prometheus.yml. It asks the gateway on Prometheus's machine for the metrics of all nodes.
# The token needs the read role, as the one named monitoring in secrets/ops-tokens has.
# The alerts require a job name that starts with limpet. Give each cluster its own cluster label.
scrape_configs:
  - job_name: limpet
    metrics_path: /metrics/all
    honor_labels: true
    authorization: { credentials_file: /etc/prometheus/limpet.token }
    static_configs: [{ targets: ["127.0.0.1:7412"], labels: { cluster: game } }]
