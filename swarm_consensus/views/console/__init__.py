"""
The data behind the dashboard's page, split into panels (panel.py).

`views/live/server.py` serves the panels, and `changes.py` streams what changes in them.
"""
