"""Subjects at level `agreed` in a virtual swarm, and views of each robot's agreement."""

from __future__ import annotations

from dataclasses import replace
from random import Random

from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Decision, Level
from swarm_consensus.core.loop.interface.agreed_level import AgreedLevel
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.simulation.checks.invariant_checker import InvariantChecker
from swarm_consensus.simulation.network import Faults
from swarm_testing.virtual_swarm import SentFrame, VirtualSwarm, names, policy


def policies(robots: int, **changes: object) -> list[Policy]:
    """
    Return the test subjects: 'animal' has labels, and the others accept proposals.

    One proposal decides 'goal' and any subject below it; 'pact' needs f + 1 supporters.
    """
    proposals = policy(robots, labels=(), labels_hash=0, level=Level.AGREED, **changes)
    return [
        policy(robots, level=Level.AGREED, **changes),
        replace(proposals, name='goal', support=1),
        replace(proposals, name='pact', support=0),
    ]


def start_agreed(
    robots: int = 4,
    seed: int = 1,
    faults: Faults = Faults(),  # noqa: B008
    *,
    lies: bool = True,
    bears: int = 1,
    keyed: bool = False,
    subject: dict[str, object] | None = None,
    referee: InvariantChecker | None = None,
    **changes: object,
) -> VirtualSwarm:
    """
    Return a running swarm that tolerates `bears` liars, or without `lies` as many crashes.

    :param subject: changes to the policies.
    :param referee: checks the outcomes and statements of all robots; by default a new one.
    """
    swarm = VirtualSwarm(
        robots,
        seed,
        faults,
        policies(robots, **(subject or {})),
        observer=referee or InvariantChecker(),
        keys=deal('zoo', names(robots), bears, Random(seed).randbytes) if keyed else None,
        agreed_lies=lies,
        agreed_faults=bears,
        **changes,
    )
    swarm.run(0.3)
    return swarm


def agreement_frames(swarm: VirtualSwarm) -> list[SentFrame]:
    """Return the recorded frames of the agreement and bulk classes."""
    classes = (TrafficClass.AGREEMENT, TrafficClass.BULK)
    return [each for each in swarm.frames if each.frame.header.traffic_class in classes]


def settled_epoch(swarm: VirtualSwarm, robot: str, subject: str = 'goal') -> int:
    """Return the newest epoch that a robot has settled."""
    return swarm.runtime(robot).feature(AgreedLevel).agreement.latest_outcome(subject)[0]


def in_force(swarm: VirtualSwarm, robot: str, subject: str = 'goal') -> tuple[int, str]:
    """Return the revision and choice of a robot's current decision."""
    decision = swarm.runtime(robot).feature(AgreedLevel).subjects.decision_in_force(subject)
    return (0, '') if decision is None else (decision.revision, decision.choice)


def is_quiet(swarm: VirtualSwarm, robot: str) -> bool:
    """Return whether a robot has no agreement in progress."""
    return swarm.runtime(robot).feature(AgreedLevel).idle


def published(swarm: VirtualSwarm, robot: str, subject: str = 'goal') -> list[Decision]:
    """Return the decisions that a robot published on a subject."""
    return [made for made in swarm.decisions(robot) if made.subject == subject]
