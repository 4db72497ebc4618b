"""This robot's own beliefs (validation, health, rate), and the loop's messages about subjects."""
