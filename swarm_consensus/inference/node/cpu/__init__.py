"""How the models of a robot share its CPU and its processes."""
