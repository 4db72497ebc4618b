"""Quoting of untrusted text, so that it cannot hide content or pose as other output."""

from __future__ import annotations

from swarm_consensus.core.base.json_text import json_text


def quoted(text: str) -> str:
    """Quote untrusted text on one line for use in a message."""
    return json_text(text)
