"""Two robots with keys and velocity gates, on a private link that stations join."""
