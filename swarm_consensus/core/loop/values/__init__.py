"""The configuration, inputs and outputs of the loop, and the ports to its environment."""
