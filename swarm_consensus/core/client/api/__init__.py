"""The client methods of the core, and the two clients that the manifests extend."""
