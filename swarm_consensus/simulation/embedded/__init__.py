"""
A simulated world: walls, objects, differential drives, lidars, cameras and a radio.

`arena.py` defines the layout, `physics.py` simulates motion and sensors (MuJoCo), and `radio.py`
computes radio links. The package has no robot behaviour; time advances only when the caller steps
it.
"""
