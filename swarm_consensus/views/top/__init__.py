"""
The output of `swarm top`.

`listings.py` turns a snapshot into rows. `report.py` prints them once, and `screen.py` shows the
`pages.py` that are made of them, in the space that `layout.py` gives each.
"""
