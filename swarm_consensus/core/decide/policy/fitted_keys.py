"""
The keys of a node that `swarm calibrate` fits, and that `swarm tune` changes while it runs.

The topic `model_calibration` carries them as a JSON object of `FittedKeys` by the node's name.
"""

from __future__ import annotations

from typing import Any

from swarm_consensus.core.base.values import fields_of, value

# Part of the wire format, since all robots must accept the same commands.
RANGES = {'temperature': (0.01, 100), 'sighting_score': (0.01, 1), 'absent_after': (0.1, 3600)}


@value
class FittedKeys:
    """Values with the names and units of swarm.yaml; None is no value."""

    temperature: float | None = None
    sighting_score: float | None = None
    absent_after: float | None = None

    @property
    def keys(self) -> dict[str, Any]:
        """Return the keys that have a value."""
        return {key: number for key, number in fields_of(self).items() if number is not None}

    @property
    def problem(self) -> str:
        """Return why a value is invalid, or ''."""
        for key, number in self.keys.items():
            least, most = RANGES[key]
            if not least <= number <= most:
                return f'{key} is {number}, must be from {least} to {most}'
        return ''
