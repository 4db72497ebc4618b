"""The parameters of a model as values: their layout and their hash tree; no I/O."""
