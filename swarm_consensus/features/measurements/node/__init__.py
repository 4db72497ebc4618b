"""measurement_node and its parts."""
