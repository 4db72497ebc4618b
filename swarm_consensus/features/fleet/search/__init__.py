"""Searches of the site, and second looks at uncertain objects."""
