"""The parameters of consensus_node for the level `agreed`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal, Self

from swarm_consensus.core.base.parameter import DERIVED, Option
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.policy.tolerance import (
    swarm_size_problem,
    tolerance,
    tolerance_problem,
)
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.settings.consensus import ConsensusSettings, FeatureSettings

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.keys import Keys


class AgreedSettings(FeatureSettings):
    """Fault tolerance and timing of the level `agreed`."""

    prefix: ClassVar[str] = 'agreed_'

    assumption: Annotated[
        Literal['auto', 'byzantine', 'crash'], Option(name='faults', alike=True)
    ] = 'auto'
    """Fault model of level `agreed`: faulty robots may do anything (`byzantine`, needs n >= 3f + 1
    robots for f faulty ones) or only stop (`crash`, n >= 2f + 1). `auto`: `byzantine` with keys,
    `crash` without. Must be the same on all robots, like all `agreed_...`."""
    faults_max: Annotated[int, Option(-1, 127, 'robots', alike=True)] = -1
    """How many robots may be faulty at level `agreed`. -1: as many as possible."""
    resend_ns: Annotated[int, Option(0.005, 60.0, 's', alike=True)] = 100 * MILLISECOND
    """Time without progress after which a robot retransmits at level `agreed`. It doubles with each
    retransmission."""
    window: Annotated[int, Option(1, 64, 'epochs', alike=True)] = 4
    """How many epochs of one subject may run at once at level `agreed`."""
    instances_max: Annotated[int, Option(1, 10_000, alike=True)] = 256
    """How many epochs may run at once at level `agreed`, over all subjects."""
    exclude: Annotated[
        bool, Option(name='on_equivocation', words=('report', 'exclude'), alike=True)
    ] = False
    """Action against a robot that is proven to have signed contradictory statements: `report`
    publishes the proof, `exclude` also removes the robot from the swarm."""
    # The tolerance that `assumption` and `faults_max` give in this swarm.
    lies: Annotated[bool, DERIVED] = False
    faults: Annotated[int, DERIVED] = 0

    def __post_init__(self) -> None:
        if min(self.resend_ns, self.window, self.instances_max) < 1:
            raise ValueError(
                'agreed_resend, agreed_window and agreed_instances_max must be above 0: '
                f'{self.resend_ns} ns, {self.window}, {self.instances_max}'
            )

    @classmethod
    def for_robot(
        cls, values: Mapping[str, Any], policies: tuple[Policy, ...], has_keys: bool
    ) -> Self:
        """Compute the fault tolerance; it is 0 faults if the level is unused."""
        given = cls.from_values(values)
        asked = given.assumption, given.faults_max
        if asked == ('auto', -1) and not _is_used(policies):
            return replace(given, lies=has_keys)
        found = tolerance(*asked, len(values['robots']), has_keys=has_keys)
        return replace(given, lies=found.lies, faults=found.faults)

    def check(self, core: ConsensusSettings) -> None:
        """Check that the swarm's size allows the fault tolerance."""
        robots = len(core.robots)
        if _is_used(core.policies) and (problem := swarm_size_problem(robots)):
            raise ValueError(problem)
        if problem := tolerance_problem(robots, self.faults, self.lies):
            raise ValueError(problem)

    def check_keys(self, core: ConsensusSettings, keys: Keys) -> None:
        """Check that liars cannot predict the common coin, and that the others can flip it."""
        holders = len(keys.coin_holders(core.robots))
        if keys.public is None or not holders:
            return
        dealt = keys.public.faults_max
        borne = self.faults
        robots = len(core.robots)
        if self.lies and (dealt < borne or dealt + 1 > robots - borne):
            raise ValueError(
                f'the keys in keys_folder were generated for {dealt} robots that lie, but these '
                f'{robots} tolerate {borne}: generate them again with `swarm keys FILE --force` '
                f'and copy them to all robots, or write `agreed_faults_max: {dealt}`'
            )
        if self.lies and _is_used(core.policies) and dealt + 1 > holders - borne:
            raise ValueError(
                f'only {holders} robots have a dealt key, but the level agreed needs '
                f'{dealt + 1 + borne} with a share of the common coin: deal keys for more robots, '
                'or list all under `members`, so that they use local coins'
            )


def _is_used(policies: tuple[Policy, ...]) -> bool:
    return any(policy.level is Level.AGREED for policy in policies)
