"""Bidding configuration of one robot."""

from __future__ import annotations

from enum import Enum

from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.allocation.errors import AllocationError
from swarm_consensus.features.fleet.tasks.protocol.allocation.messages import BUNDLE_MAX


class Method(Enum):
    """Task allocation method; the values are those used in swarm.yaml."""

    CBBA = 'cbba'
    GREEDY = 'greedy'  # each robot computes the sequential greedy allocation locally
    OPTIMAL = 'optimal'  # each robot computes the optimal one-task-per-robot assignment locally


@value
class BidderConfig:
    """
    Bidder settings. Times are in ticks; the caller chooses the tick length.

    :param incarnation: incarnation of this boot; greater than that of all earlier boots.
    :param method: allocation method; must match on all robots.
    :param bundle_max: maximum number of tasks to bid for at a time. Larger values plan further
        ahead but cost more traffic and computation.
    :param relay_ticks: maximum random delay before relaying another robot's statement; 0 relays
        immediately. Longer delays cause fewer redundant relays.
    :param relay_heard: number of overheard relays of a statement that suppresses this robot's own
        relay; comparisons repair any gaps. 0 always relays.
    :param compare_ticks: interval between state comparisons, which repair lost messages; 0 disables
        them.
    :param patience_ticks: how long a multi-robot task may stay understaffed before its robots skip
        it for as long and do other tasks; 0 disables this.
    :raises AllocationError: a setting is invalid; the message says what to change.
    """

    robot: str
    incarnation: int
    method: Method = Method.CBBA
    bundle_max: int = 5
    relay_ticks: int = 2
    relay_heard: int = 3
    compare_ticks: int = 20
    patience_ticks: int = 600

    def __post_init__(self) -> None:
        if not self.robot:
            raise AllocationError('a robot without a name cannot bid')
        if not 1 <= self.bundle_max <= BUNDLE_MAX:
            raise AllocationError(f'bundle_max is {self.bundle_max}, give 1..{BUNDLE_MAX}')
        for name in ('relay_ticks', 'relay_heard', 'compare_ticks', 'patience_ticks'):
            if getattr(self, name) < 0:
                raise AllocationError(f'{name} is {getattr(self, name)}, give 0 or more')
