"""The verbs `robots`, `park` and `locations`."""
