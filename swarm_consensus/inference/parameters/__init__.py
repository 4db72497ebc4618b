"""The parameters of a model as values: their layout and their hash; no I/O."""
