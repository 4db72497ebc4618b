"""The carrier of `network: {link: zenoh}` (docs/zenoh.md)."""
