"""Configuration of one replica."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.features.shared_state.protocol.kinds import VALUE_BYTES_MAX

# Bytes reserved in a message for writer names, spans and framing.
MESSAGE_OVERHEAD_BYTES = 1_000
_FROM_1 = (
    'digest_ticks',
    'pull_ticks',
    'pull_timeout_ticks',
    'flush_ticks',
    'listen_ticks',
    'value_bytes_max',
    'bytes_max',
    'pieces_max',
    'rows_max',
    'ahead_ms_max',
    'requests_max',
)

# Maximum factor by which an idle replica's digest interval grows.
BACKOFF_MAX = 8


@value
class ReplicaConfig:
    """
    Replica settings. Times are in ticks; the caller chooses the tick length.

    :param robot: name of the robot.
    :param others: robots that must be heard from before the replica reuses an earlier boot's name.
    :param digest_ticks: interval between digest broadcasts. Shorter values detect loss sooner;
        longer ones save bandwidth.
    :param pull_ticks: minimum interval between pulls. Writes in flight make digests differ, and
        most such differences resolve without a pull.
    :param pull_timeout_ticks: timeout for the response to a pull.
    :param flush_ticks: maximum delay before remote writes are persisted; local writes are persisted
        before they are sent.
    :param listen_ticks: how long an unnamed replica waits to learn the peers' level before writing.
    :param value_bytes_max: maximum size of a register value.
    :param bytes_max: approximate memory limit for live writes. Local writes beyond it are refused;
        twice as much is accepted from peers.
    :param message_bytes_max: approximate maximum message size.
    :param pieces_max: maximum number of deltas in the response to one pull.
    :param rows_max: maximum number of rows and spans in the causal context; a delta that exceeds it
        is dropped.
    :param ahead_ms_max: see HybridClock.
    :param requests_max: maximum number of counter requests that this robot shares for
        deduplication, over all of its boots.
    :raises ValueError: the settings are invalid.
    """

    robot: str
    others: tuple[str, ...] = ()
    digest_ticks: int = 25
    pull_ticks: int = 5
    pull_timeout_ticks: int = 25
    flush_ticks: int = 10
    listen_ticks: int = 50
    value_bytes_max: int = 32_768
    bytes_max: int = 16 << 20
    message_bytes_max: int = 50_000
    pieces_max: int = 16
    rows_max: int = 4096
    ahead_ms_max: int = 60_000
    requests_max: int = 256

    def __post_init__(self) -> None:
        for name in _FROM_1:
            if getattr(self, name) < 1:
                raise ValueError(f'{name} is {getattr(self, name)}; the minimum is 1')
        if self.value_bytes_max > VALUE_BYTES_MAX:
            raise ValueError(
                f'value_bytes_max is {self.value_bytes_max}; a message carries {VALUE_BYTES_MAX}'
            )
        if self.message_bytes_max < self.value_bytes_max + MESSAGE_OVERHEAD_BYTES:
            raise ValueError(
                f'message_bytes_max is {self.message_bytes_max}; a value of {self.value_bytes_max} '
                f'bytes needs {self.value_bytes_max + MESSAGE_OVERHEAD_BYTES}'
            )
