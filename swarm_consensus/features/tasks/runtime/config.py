"""Task allocation settings of a robot, with their meanings and units."""

from __future__ import annotations

from dataclasses import field

from swarm_consensus.core.base.values import value
from swarm_consensus.features.tasks.protocol.allocation.config import BidderConfig, Method
from swarm_consensus.features.tasks.protocol.allocation.scoring import (
    RuleScoring,
    Scoring,
    ScoringSetting,
)
from swarm_consensus.features.tasks.protocol.operations import TTL_MS_MAX

_MILLISECOND = 1_000_000
_SECOND = 1_000_000_000


def _default_scoring() -> Scoring:
    return RuleScoring(ScoringSetting())


@value
class TaskSettings:
    """
    Task settings, which must be identical on all robots. Times are in nanoseconds.

    :param method: allocation method.
    :param scoring: scoring of a robot's gain from a task.
    :param bundle_max: maximum number of tasks that a robot plans ahead.
    :param duty_ns: how long a robot keeps its tasks without a committed renewal. A dead robot loses
        them after this time plus up to two `time_period_ns`; a disconnected one stops earlier,
        according to the settings below.
    :param renew_ns: interval between duty renewals.
    :param stop_ns: time that a robot needs to stop after a stop request.
    :param silence_ns: time without a position update after which the user's node is presumed dead
        and the robot goes off duty.
    :param drift_percent: maximum clock drift between two robots.
    :param settle_ns: how long a robot must be the apparent winner before it claims a task. With a
        longer time, fewer better bids arrive too late.
    :param rebid_ns: interval at which a robot recomputes all its bids from its current position; 0
        rebids only for new tasks.
    :param leave_ns: how long a robot waits on shutdown for the user's node to stop and its tasks to
        be handed back; after that they reopen when its duty expires.
    :param compare_ns: interval at which two robots compare their known bids.
    :param relay_ns: maximum random delay before relaying a peer's bid; 0 relays immediately.
    :param relay_heard: number of overheard relays of a bid that suppresses this robot's relay; 0
        always relays.
    :param patience_ns: time for a multi-robot task to find its team, after which it is ignored for
        the same time; 0 disables it.
    :raises ValueError: if the settings are invalid; the message says what to change.
    """

    method: Method = Method.CBBA
    scoring: Scoring = field(default_factory=_default_scoring)
    bundle_max: int = 5
    duty_ns: int = 5 * _SECOND
    renew_ns: int = _SECOND
    stop_ns: int = _SECOND
    silence_ns: int = 5 * _SECOND
    drift_percent: int = 5
    settle_ns: int = 300 * _MILLISECOND
    rebid_ns: int = 40 * _SECOND
    compare_ns: int = _SECOND
    relay_ns: int = 40 * _MILLISECOND
    relay_heard: int = 3
    patience_ns: int = 60 * _SECOND
    leave_ns: int = 3 * _SECOND

    def __post_init__(self) -> None:
        if min(self.renew_ns, self.stop_ns, self.silence_ns, self.compare_ns) <= 0:
            raise ValueError('renew, stop, silence and compare must be above 0 s')
        least = min(self.settle_ns, self.rebid_ns, self.patience_ns, self.relay_ns, self.leave_ns)
        if least < 0:
            raise ValueError('settle, rebid, patience, relay and leave must not be negative')
        if not 0 <= self.drift_percent < 50:
            raise ValueError(f'drift_percent is {self.drift_percent}, give 0..49')
        if self.duty_ns // _MILLISECOND > TTL_MS_MAX:
            raise ValueError(f'duty is {self.duty_ns * 1e-9:g} s, an hour is the most')
        least_ns = 2 * self.renew_ns + self.stop_ns
        if self.sure_ns < least_ns:
            raise ValueError(
                f'duty ({self.duty_ns * 1e-9:g} s) must be longer: less {self.drift_percent} % for '
                f'the clocks it has to hold two times renew and stop ({least_ns * 1e-9:g} s)'
            )

    @property
    def sure_ns(self) -> int:
        """Return how long a robot can rely on a duty, measured on its own clock."""
        return self.duty_ns * (100 - self.drift_percent) // 100

    @property
    def going_ns(self) -> int:
        """
        Return the interval between `TaskRenewal` notifications.

        It is no longer than the duty renewal interval, so a notification never expires before the
        next one.
        """
        return min(_SECOND // 2, self.renew_ns)

    def bidder(self, robot: str, incarnation: int, tick_ns: int) -> BidderConfig:
        """Return the configuration of the bidding protocol."""
        return BidderConfig(
            robot,
            incarnation,
            self.method,
            self.bundle_max,
            relay_ticks=-(-self.relay_ns // tick_ns),
            relay_heard=self.relay_heard,
            compare_ticks=max(1, self.compare_ns // tick_ns),
            patience_ticks=self.patience_ns // tick_ns,
        )
