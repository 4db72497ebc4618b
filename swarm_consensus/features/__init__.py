"""Optional features, one directory each."""
