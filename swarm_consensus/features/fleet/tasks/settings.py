"""
The parameters of consensus_node for tasks.

Robots compare bids or compute the whole assignment, so the inputs of those steps are marked
`alike`. How long a robot keeps its tasks and how it receives bids may differ per robot.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Self

from swarm_consensus.core.base.parameter import Option
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.rule_names import is_entry_point
from swarm_consensus.core.settings.consensus import FeatureSettings
from swarm_consensus.features.fleet.tasks.protocol.allocation.config import BidderConfig, Method
from swarm_consensus.features.fleet.tasks.protocol.operations import TTL_MS_MAX

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.tasks.protocol.allocation.scoring import Scoring


class TaskSettings(FeatureSettings):
    """Task allocation, and the duty during which a robot keeps its tasks."""

    prefix: ClassVar[str] = 'tasks_'

    method: Annotated[Method, Option(alike=True)] = Method.CBBA
    """How tasks are allocated: `cbba` by bids; `greedy` and `optimal` by the same calculation on
    each robot, greedily or as the best assignment of one task to each robot."""
    scoring: Annotated[str, Option(alike=True)] = 'time_discounted'
    """How a path of tasks is scored: `time_discounted`, `path_length`, or your own
    `package.module:function`."""
    discount: Annotated[float, Option(1e-6, 1.0, alike=True)] = 0.999
    """For `time_discounted`: the fraction of a task's worth that remains after one second."""
    cost_per_m: Annotated[float, Option(0.0, 1e9, alike=True)] = 0.01
    """For `path_length`: the cost per metre, subtracted from the worth of a path."""
    bundle_max: Annotated[int, Option(1, 64, alike=True)] = 5
    """How many tasks a robot plans ahead."""
    handover_gain_ns: Annotated[int, Option(0.0, 86_400.0, 's')] = 15 * SECOND
    """A robot on its way to a load hands the transport back if a robot that has become free would
    deliver it this much sooner. 0: never."""
    park_grace_ns: Annotated[int, Option(0.0, 3600.0, 's')] = 30 * SECOND
    """After "park all", a robot may take this long to finish a pickup or a drop-off that it has
    begun. An interrupted pickup needs a person."""
    duty_ns: Annotated[int, Option(0.1, 3600.0, 's')] = 5 * SECOND
    """How long a robot keeps its tasks without a committed renewal of its duty."""
    renew_ns: Annotated[int, Option(0.02, 1800.0, 's', name='renew_period', tier='expert')] = SECOND
    """Time between two renewals of a robot's duty in the log."""
    stop_ns: Annotated[int, Option(0.001, 1800.0, 's', name='stop_time')] = SECOND
    """Time that a robot needs to stop after a stop request."""
    leave_ns: Annotated[int, Option(0.0, 60.0, 's', name='leave_time')] = 3 * SECOND
    """How long a robot waits on shutdown for its worker to stop and hand back its tasks. After
    that, the tasks reopen only when its duty expires."""
    silence_ns: Annotated[int, Option(0.1, 3600.0, 's')] = 5 * SECOND
    """Time without a message on `worker` after which a robot goes off duty."""
    drift_percent: Annotated[int, Option(0, 49, '%')] = 5
    """Maximum clock drift between two robots. If the real drift is larger, two robots may hold the
    same task."""
    settle_ns: Annotated[int, Option(0.0, 3600.0, 's')] = 300 * MILLISECOND
    """How long a robot must be the apparent winner before it claims a task. Raise it in swarms with
    many hops, where bids arrive late."""
    rebid_ns: Annotated[int, Option(0.0, 86_400.0, 's', name='rebid_period', tier='expert')] = (
        40 * SECOND
    )
    """Interval at which a robot recomputes its bids from its current position. 0: only for new
    tasks."""
    compare_ns: Annotated[int, Option(0.02, 3600.0, 's', name='compare_period', tier='expert')] = (
        SECOND
    )
    """Interval at which robots compare their known bids, to recover lost messages."""
    relay_ns: Annotated[int, Option(0.0, 60.0, 's', name='relay_window', tier='expert')] = (
        40 * MILLISECOND
    )
    """Maximum random delay before a robot relays a peer's bid. A longer delay causes fewer
    duplicates. 0: no delay."""
    relay_heard: Annotated[int, Option(0, 1000, tier='expert')] = 3
    """Number of overheard relays of a bid after which a robot does not relay it. 0: it always
    relays."""
    patience_ns: Annotated[int, Option(0.0, 86_400.0, 's')] = 60 * SECOND
    """Time for a multi-robot task to find its team, after which it is ignored for the same time. 0:
    no limit."""
    aging_ns: Annotated[int, Option(0.0, 86_400.0, 's', alike=True)] = 0
    """Among tasks of one priority, those that have waited for more periods of this length go first.
    0: only worth and distance count, so a far task waits as long as nearer ones arrive."""

    def __post_init__(self) -> None:
        if min(self.renew_ns, self.stop_ns, self.silence_ns, self.compare_ns) <= 0:
            raise ValueError('renew, stop, silence and compare must be above 0 s')
        least = min(self.settle_ns, self.rebid_ns, self.patience_ns, self.relay_ns, self.leave_ns)
        if min(least, self.aging_ns) < 0:
            raise ValueError('settle, rebid, patience, aging, relay and leave must not be negative')
        if not 0 <= self.drift_percent < 50:
            raise ValueError(f'drift_percent is {self.drift_percent}, give 0..49')
        if self.duty_ns // MILLISECOND > TTL_MS_MAX:
            raise ValueError(f'duty is {self.duty_ns * 1e-9:g} s, the maximum is one hour')
        least_ns = 2 * self.renew_ns + self.stop_ns
        if self.sure_ns < least_ns:
            raise ValueError(
                f'duty ({self.duty_ns * 1e-9:g} s) must be longer: after subtracting '
                f'{self.drift_percent} % for clock drift, it must cover two times renew and stop '
                f'({least_ns * 1e-9:g} s)'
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
        return min(SECOND // 2, self.renew_ns)

    def bidder(self, robot: str, incarnation: int, tick_ns: int) -> BidderConfig:
        """Return the configuration of the bidding protocol."""
        return BidderConfig(
            robot=robot,
            incarnation=incarnation,
            method=self.method,
            bundle_max=self.bundle_max,
            # Round up, so that a short window does not become no delay at all.
            relay_ticks=(self.relay_ns + tick_ns - 1) // tick_ns,
            relay_heard=self.relay_heard,
            compare_ticks=max(1, self.compare_ns // tick_ns),
            patience_ticks=self.patience_ns // tick_ns,
        )

    @classmethod
    def for_robot(
        cls, values: Mapping[str, Any], policies: tuple[Policy, ...], has_keys: bool
    ) -> Self:
        """Also load the scoring, so that a wrong one is reported before the first task."""
        try:
            settings = cls.from_values(values)
            if settings.scoring != cls().scoring:
                settings.load_scoring()
        except ValueError as error:
            raise ValueError(f'tasks: {error}') from None
        return settings

    def load_scoring(self) -> Scoring:
        """
        Return the scoring of paths.

        :raises ValueError: there is no such scoring, or its function cannot be imported.
        """
        # Imported late, because robots without tasks do not need them.
        from swarm_consensus.core.decide.fusion.entry_point import load_scoring
        from swarm_consensus.features.fleet.tasks.protocol.allocation import scoring

        if not is_entry_point(self.scoring):
            setting = scoring.ScoringSetting(self.scoring, self.discount, self.cost_per_m)
            return scoring.RuleScoring(setting)
        try:
            return scoring.UserPathScoring(self.scoring, load_scoring(self.scoring))
        except ValueError as error:
            raise ValueError(f'tasks_scoring {error}') from None
