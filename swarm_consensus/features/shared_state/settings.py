"""The parameters of consensus_node for the shared state."""

from __future__ import annotations

from typing import Annotated, ClassVar

from swarm_consensus.core.settings.consensus import FeatureSettings
from swarm_consensus.core.settings.parameter import MILLISECOND, SECOND, Option


class SharedStateSettings(FeatureSettings):
    """Limits and timing of the shared state."""

    prefix: ClassVar[str] = 'shared_'

    digest_ns: Annotated[int, Option(0.02, 3600.0, 's', name='digest_period')] = 500 * MILLISECOND
    """Time between two comparisons of the shared state with the other robots. Up to 8 times as long
    while nothing changes."""
    bytes_max: Annotated[int, Option(10_000, 268_435_456, 'bytes')] = 16_777_216
    """Memory for the shared state. A write beyond it is refused; from other robots twice as much is
    accepted. Must be equal at all robots."""
    retire_ns: Annotated[int, Option(0.0, 31_536_000.0, 's', name='retire_after')] = 86_400 * SECOND
    """A robot that is silent for so long takes no more memory in the shared state of the others. It
    may still come back. 0: never."""
    ahead_ns: Annotated[int, Option(0.001, 86_400.0, 's', name='clock_ahead_max')] = 60 * SECOND
    """Robots do not follow a clock that is further ahead of their own than this."""
    events_depth: Annotated[int, Option(0, 10_000, 'messages')] = 1000
    """How far a slow subscriber of `shared_events` may fall behind. 0: no such topic."""
