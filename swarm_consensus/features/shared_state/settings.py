"""The parameters of consensus_node for the shared state."""

from __future__ import annotations

from typing import Annotated, ClassVar

from swarm_consensus.core.base.parameter import Option
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.settings.consensus import FeatureSettings


class SharedStateSettings(FeatureSettings):
    """Limits and timing of the shared state."""

    prefix: ClassVar[str] = 'shared_'

    digest_ns: Annotated[int, Option(0.02, 3600.0, 's', name='digest_period')] = 500 * MILLISECOND
    """Time between two comparisons of the shared state with the other robots. Up to 8 times as long
    while nothing changes."""
    bytes_max: Annotated[int, Option(10_000, 268_435_456, 'bytes', compared=True)] = 16_777_216
    """Memory limit of the shared state. Local writes beyond it are refused; twice as much is
    accepted from other robots. Must be the same on all robots."""
    retire_ns: Annotated[int, Option(0.0, 31_536_000.0, 's', name='retire_after')] = 86_400 * SECOND
    """Silence after which the other robots drop a robot's metadata from the shared state. It can
    still return. 0: never."""
    ahead_ns: Annotated[int, Option(0.001, 86_400.0, 's', name='clock_ahead_max')] = 60 * SECOND
    """Maximum lead of another robot's clock that this robot's logical clock adopts."""
    events_depth: Annotated[int, Option(0, 10_000, 'messages')] = 1000
    """How far a slow subscriber of `shared_events` may fall behind. 0: disables the topic."""
