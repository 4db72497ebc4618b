"""
Mission templates: copy one into your own package and adapt it.

They need robots that accept tasks, as with `worker: nav2`, and use only the public API.
"""
