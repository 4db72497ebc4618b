"""How the labels of a model answer a subject with `detect` or `select`."""
