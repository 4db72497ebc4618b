"""Replaces a leader that has failed, is slow or is out of reach, and transfers the lead."""
