"""The steps from a camera's pixels to a model's image: colours, placement, size and range."""
