"""Two robots with a floor plan, a camera and a model that they train together."""
