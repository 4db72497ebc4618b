"""Texts of others, shown so that nothing in them can hide or pass for something else."""

from __future__ import annotations

from swarm_consensus.protocols.json_text import json_text

# Lines are lines in JSON, too, and some languages cannot be written without the two joiners.
KEPT = '\n\t\u200c\u200d'


def visible(text: str, kept: str = '') -> str:
    """
    Return a text with escapes for what moves a cursor, sets colours, turns the direction of
    writing or cannot be seen at all.

    :param kept: characters that stay as they are all the same.
    """
    return ''.join(
        char if char.isprintable() or char in kept else char.encode('unicode_escape').decode()
        for char in text
    )


def quoted(text: str) -> str:
    """Return what others wrote for use among our own words: one line in quotes."""
    return json_text(text)
