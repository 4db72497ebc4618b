"""The subjects of a running robot: their beliefs, requests and responses."""
