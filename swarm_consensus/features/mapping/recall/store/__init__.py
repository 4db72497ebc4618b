"""Recall: a robot's notes and events, stored on its disk and searchable by meaning."""
