"""
The keys of a node that `swarm calibrate` fits, and that `swarm tune` changes while it runs.

The topic `model_calibration` carries them as a JSON object of `FittedKeys` by the node's name.
"""

from __future__ import annotations

from typing import Any

from swarm_consensus.core.base.values import fields_of, value

FittedValue = float | str | tuple[float, ...]

# Part of the wire format, since all robots must accept the same commands.
RANGES = {
    'temperature': (0.01, 100),
    'sighting_score': (0.01, 1),
    'absent_after': (0.1, 3600),
    'scale': (-1e9, 1e9),
    'mean': (-1e9, 1e9),
    'std': (1e-9, 1e9),
}
COLORS = ('auto', 'rgb', 'bgr', 'gray')
CHANNELS_MAX = 3
# The preprocessing of an image classifier that `swarm calibrate` corrects.
PIXEL_KEYS = ('color', 'scale', 'mean', 'std')


@value
class FittedKeys:
    """Values with the names and units of swarm.yaml; None is no value."""

    temperature: float | None = None
    sighting_score: float | None = None
    absent_after: float | None = None
    color: str | None = None
    scale: float | None = None
    mean: tuple[float, ...] | None = None
    std: tuple[float, ...] | None = None

    @property
    def keys(self) -> dict[str, Any]:
        """Return the keys that have a value."""
        return {key: given for key, given in fields_of(self).items() if given is not None}

    @property
    def problem(self) -> str:
        """Return why a value is invalid, or ''."""
        if self.color not in (None, *COLORS):
            return f'color must be one of {", ".join(COLORS)}'
        for key, (least, most) in RANGES.items():
            given = self.keys.get(key, ())
            numbers = given if isinstance(given, tuple) else (given,)
            if len(numbers) > CHANNELS_MAX:
                return f'{key} has {len(numbers)} values, must have at most {CHANNELS_MAX}'
            for number in numbers:
                if not least <= number <= most:
                    return f'{key} is {number}, must be from {least} to {most}'
        return ''


FITTED_KEYS = tuple(fields_of(FittedKeys()))


def shown(given: FittedValue) -> str:
    """Return the value of a key as swarm.yaml has it."""
    return str(list(given) if isinstance(given, tuple) else given)
