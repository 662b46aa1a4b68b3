//! The HTTP API for operators, its client, the dashboard and the metrics.
