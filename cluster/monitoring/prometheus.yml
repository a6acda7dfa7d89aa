# Prometheus for a Daybook cluster. Gateways report all nodes, so they are the only targets.
# Copy this file and alerts.yml to /etc/prometheus/, and put in your gateways.

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  # The alerts need this name.
  - job_name: daybook
    static_configs:
      - targets: ["10.0.0.8:7400", "10.0.0.9:7400"]
        labels: {cluster: main}
      # Give each further cluster an entry with its own label, or alerts and dashboard mix their nodes.
    # With any token, the names of monitors and backup destinations instead of numbers:
    # authorization: {credentials_file: daybook.token}
    # With HTTPS and an authority of your own:
    # scheme: https
    # tls_config: {ca_file: /etc/prometheus/daybook-ca.pem}
  # For the dashboard's panel of scripts, with a token that has audit_events_fmp/index:
  # - job_name: daybook-scripts
  #   scrape_interval: 2m
  #   metrics_path: /v1/scripts
  #   params: {format: [prometheus], limit: ["10000"]}
  #   authorization: {credentials_file: daybook.token}
  #   static_configs:
  #     - targets: ["10.0.0.8:7400"]
  #       labels: {cluster: main}
  # For the alert about backups, the node exporter of the host that makes them:
  # - job_name: node
  #   static_configs: [{targets: ["10.0.0.8:9100"]}]

# Where alerts go:
# alerting:
#   alertmanagers:
#     - static_configs: [{targets: ["127.0.0.1:9093"]}]
