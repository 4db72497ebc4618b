"""Subjects and their policies: from evidence to a decision."""
