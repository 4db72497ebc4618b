"""The node route_driver, which drives the routes of a robot with Nav2."""
