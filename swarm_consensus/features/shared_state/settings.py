"""The parameters of consensus_node for the shared state, each declared once."""

from __future__ import annotations

from swarm_consensus.core.settings.parameter import Parameter

SHARED_PARAMETERS: tuple[Parameter, ...] = (
    Parameter(
        'shared_digest_period',
        0.5,
        'Time between two comparisons of the shared state with the other robots. Up to 8 times as '
        'long while nothing changes.',
        's',
        minimum=0.02,
        maximum=3600.0,
    ),
    Parameter(
        'shared_bytes_max',
        16_777_216,
        'Memory for the shared state. A write beyond it is refused; from other robots twice as '
        'much is accepted. Must be equal at all robots.',
        'bytes',
        minimum=10_000,
        maximum=268_435_456,
    ),
    Parameter(
        'shared_retire_after',
        86_400.0,
        'A robot that is silent for so long takes no more memory in the shared state of the '
        'others. It may still come back. 0: never.',
        's',
        minimum=0.0,
        maximum=31_536_000.0,
    ),
    Parameter(
        'shared_clock_ahead_max',
        60.0,
        'Robots do not follow a clock that is further ahead of their own than this.',
        's',
        minimum=0.001,
        maximum=86_400.0,
    ),
    Parameter(
        'shared_events_depth',
        1000,
        'How far a slow subscriber of `shared_events` may fall behind. 0: no such topic.',
        'messages',
        minimum=0,
        maximum=10_000,
    ),
)
