"""The site: a floor plan, its graph and named locations."""
