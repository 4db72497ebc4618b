"""The controls with which an operator runs the fleet, and what they show."""
