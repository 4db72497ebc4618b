"""The mission code of the swarms in test/stored. Their histories depend on it; do not edit it."""

from __future__ import annotations

from typing import Any

from swarm_consensus.missions import Mission


async def deliver(mission: Mission, order: Any) -> Any:
    """Wait for the signals `loaded` and `taken`, and return their payloads."""
    return [order, await mission.wait_signal('loaded'), await mission.wait_signal('taken')]
