"""The panels of the dashboard; `views/live/server.py` lists them."""
