"""The replicated receipts and events."""
