"""Limits on the bytes and the airtime that a robot sends, and on the work that it causes."""
