"""Topics whose type is that of their publisher."""
