"""Counts the figures of one robot, and stores them."""
