# Scrapes the five servers of compose.yml from their machine. Paths are relative to this file.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: synced
    authorization:
      credentials_file: ../read-token
    static_configs:
      - targets: ["127.0.0.1:4880", "127.0.0.1:4881", "127.0.0.1:4882", "127.0.0.1:4883", "127.0.0.1:4884"]
