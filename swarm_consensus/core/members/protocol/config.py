"""Membership configuration of one robot."""

from __future__ import annotations

from collections.abc import Container
import math

from swarm_consensus.core.base.values import value
from swarm_consensus.core.members.protocol.messages import CLAIMS_MAX, TARGETS_MAX

_FROM_1 = (
    'probe_ticks',
    'probe_timeout_ticks',
    'targets_max',
    'suspicion_multiplier',
    'suspicion_stretch',
    'retransmit_multiplier',
    'gossip_ticks',
    'sync_ticks',
    'reconnect_ticks',
    'keep_ticks',
    'awareness_max',
    'members_max',
    'ticks_per_second',
)
# Maximum number of concurrent indirect probes for other robots. Each lasts one probe timeout.
RELAYS_MAX = 256


class SwimConfigError(ValueError):
    """The settings are inconsistent; the message says what to change."""


@value
class SwimConfig:
    """
    SWIM settings. Times are in ticks; the caller chooses the tick length.

    :param incarnation: incarnation of this boot; greater than that of all earlier boots.
    :param named: robots that belong to the swarm even when absent. Joining robots contact them, and
        they are never forgotten.
    :param admitted: robots that may be members; None admits any robot.
    :param ticks_per_second: used to convert times that are sent in seconds.
    :param probe_ticks: length of a round, in which a robot probes one peer.
    :param probe_timeout_ticks: timeout before indirect probes are requested; less than half a
        round, because the helpers wait equally long.
    :param fresh_ticks: robots heard within this time are not probed; 0 probes all, as in the paper.
    :param targets_max: maximum number of robots probed per round. More than one is useful only with
        `fresh_ticks`, where it lets a partitioned robot detect all missing peers together.
    :param helpers: number of robots asked to ping an unresponsive one.
    :param suspicion_multiplier: minimum time for a suspect to refute, in rounds times the logarithm
        of the swarm size. Larger values declare fewer stalled robots dead.
    :param suspicion_stretch: timeout multiplier for a suspect with a single accuser; 1 disables
        this Lifeguard feature.
    :param confirmations: number of further accusers at which the timeout reaches its minimum; all
        robots in a smaller swarm.
    :param retransmit_multiplier: number of times an update is sent, multiplied by the logarithm of
        the swarm size.
    :param gossip_ticks: interval between gossip messages.
    :param sync_ticks: interval between full-state comparisons with a peer.
    :param reconnect_ticks: approximate interval at which some robot probes each dead robot.
    :param keep_ticks: how long a robot that is dead or has left is remembered.
    :param awareness_max: maximum factor by which an unhealthy robot extends its timeouts; 1
        disables this Lifeguard feature.
    :param repeat_refutations: whether a request to probe a robot is answered with its refutation.
    :param buddy: whether a suspect is told of the suspicion immediately when it is probed or heard.
    :param members_max: maximum number of robots tracked; further ones are refused.
    :raises SwimConfigError: the settings are inconsistent; the message says what to change.
    """

    robot: str
    incarnation: int
    named: tuple[str, ...] = ()
    admitted: Container[str] | None = None
    ticks_per_second: int = 50
    probe_ticks: int = 50
    probe_timeout_ticks: int = 15
    fresh_ticks: int = 0
    targets_max: int = 1
    helpers: int = 3
    suspicion_multiplier: int = 4
    suspicion_stretch: int = 6
    confirmations: int = 2
    retransmit_multiplier: int = 4
    gossip_ticks: int = 10
    sync_ticks: int = 1_500
    reconnect_ticks: int = 500
    keep_ticks: int = 30_000
    awareness_max: int = 8
    repeat_refutations: bool = False
    buddy: bool = True
    members_max: int = 1_024

    def __post_init__(self) -> None:
        if not self.robot or '' in self.named:
            raise SwimConfigError('a robot name is empty; give each robot a name')
        for name in _FROM_1:
            if getattr(self, name) < 1:
                raise SwimConfigError(f'{name} is {getattr(self, name)}; the minimum is 1')
        if min(self.fresh_ticks, self.helpers, self.confirmations, self.incarnation) < 0:
            raise SwimConfigError('fresh_ticks, helpers and confirmations must not be negative')
        if 2 * self.probe_timeout_ticks >= self.probe_ticks:
            raise SwimConfigError(
                f'probe_timeout_ticks ({self.probe_timeout_ticks}) must be less than half of '
                f'probe_ticks ({self.probe_ticks}): an indirect probe needs the same time again'
            )
        if self.targets_max > TARGETS_MAX:
            raise SwimConfigError(
                f'targets_max is {self.targets_max}; the maximum is {TARGETS_MAX}'
            )
        if len({*self.named, self.robot}) > self.members_max:
            raise SwimConfigError(
                f'members_max ({self.members_max}) is less than the {len(self.named)} robots named'
            )
        if self.admitted is not None and any(each not in self.admitted for each in self.named):
            raise SwimConfigError('a configured robot is not admitted')

    def retransmit_limit(self, members: int) -> int:
        """Return how often an update is sent for a swarm size (SWIM, 4.1: lambda log n)."""
        return self.retransmit_multiplier * math.ceil(math.log10(members + 1))

    def suspicion_bounds(self, members: int) -> tuple[int, int, int]:
        """
        Return a suspicion's required confirmations and minimum and maximum ticks.

        :param members: swarm size, including this robot and the suspect.
        """
        scale = max(1.0, math.log10(max(1, members)))
        shortest = math.floor(self.suspicion_multiplier * scale * self.probe_ticks)
        wanted = min(self.confirmations, max(0, members - 2))
        return wanted, shortest, shortest * self.suspicion_stretch


# Number of claims sent per message.
PAGE = CLAIMS_MAX // 2
