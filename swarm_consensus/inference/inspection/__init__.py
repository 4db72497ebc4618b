"""What the graph of a model shows without running it: its kind, its head and its normalisation."""
