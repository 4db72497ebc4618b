"""The steps of the loop that take beliefs and requests, and publish and repeat answers."""
