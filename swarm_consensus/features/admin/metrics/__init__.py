"""Monitoring: a Prometheus endpoint and health checks of each robot."""
