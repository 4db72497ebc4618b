"""The nodes of the stations feature."""
