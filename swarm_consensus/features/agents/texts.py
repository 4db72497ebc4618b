"""Escaping of untrusted text, so that it cannot hide content or pose as other output."""

from __future__ import annotations

from swarm_consensus.core.base.json_text import json_text

# Keep line breaks and tabs, and the two joiners that some languages require.
KEPT = '\n\t\u200c\u200d'


def quoted(text: str) -> str:
    """Quote untrusted text on one line for use in a message."""
    return json_text(text)
