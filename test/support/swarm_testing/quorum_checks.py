"""Checks of a robot's behavior with and without a quorum, run by a probe on its host."""

from __future__ import annotations

from swarm_consensus.msg import Decision, SwarmStatus
from swarm_testing.swarm_probe import DECIDED, NO_QUORUM, SwarmProbe


def without_quorum(probe: SwarmProbe, robot: str) -> bool:
    """
    Return whether a robot reports no quorum and no longer appends to its log.

    A leader that has not stepped down yet still appends entries, whose outcome is unknown.
    """
    status = probe.statuses[robot]
    return not status.has_quorum and status.role != SwarmStatus.ROLE_LEADER


def check_no_quorum(probe: SwarmProbe, robot: str, known: str, tag: str) -> None:
    """
    Check that a robot cut off from the majority reports NO_QUORUM on every interface.

    :param known: a subject that was decided before.
    :param tag: suffix that makes this check's subjects unique.
    """
    probe.wait_for(lambda: without_quorum(probe, robot))
    goal = probe.decide(robot, f'animal/decide {tag}', timeout=1.0)
    proposal = probe.propose(robot, f'goal/{tag}', 'lost', timeout=1.0)
    reading = probe.read(robot, known, timeout=1.0)
    probe.believe(robot, 'cat', f'animal/{tag}')
    answer = probe.proposed(proposal)
    assert answer.status == NO_QUORUM, (answer.status, answer.reason)
    assert answer.reason and (answer.index, answer.revision) == (0, 0)
    answer = probe.read_result(reading)
    assert answer.status == NO_QUORUM, (answer.status, answer.reason)
    assert answer.reason and not answer.decisions
    probe.wait_for(lambda: goal.done)
    assert goal.aborted
    assert goal.decision.status == NO_QUORUM, goal.decision.reason
    decision = probe.wait_for_decision(f'animal/{tag}', [robot], NO_QUORUM)[robot]
    assert (decision.choice, decision.index, decision.revision) == ('', 0, 0)
    assert decision.reason
    # Non-linearizable reads still return earlier decisions.
    (before,) = probe.read_result(probe.read(robot, known, linearizable=False)).decisions
    assert before.status == DECIDED
    # The fused level keeps working without a quorum, and lists the contributing robots.
    probe.believe(robot, 'wet', 'weather', labels=('dry', 'wet'))
    probe.wait_for(lambda: any(robot in d.voters for d in probe.published(robot, 'weather')))
    fused = probe.published(robot, 'weather')[-1]
    assert (fused.choice, fused.level) == ('wet', Decision.LEVEL_FUSED)


def wait_until_ready(probe: SwarmProbe, robot: str, alive: list[str]) -> str:
    """Wait until a robot reaches exactly `alive` and has a leader among them; return it."""
    # Process the statuses queued while the probe was not spinning; the last one seen may be stale.
    probe.turn(0.1)
    probe.wait_until_ready([robot], alive)
    return str(probe.statuses[robot].leader)


def propose(probe: SwarmProbe, robot: str, subject: str, choice: str) -> None:
    """Propose a value and check that it is committed."""
    answer = probe.proposed(probe.propose(robot, subject, choice))
    assert answer.status == DECIDED, (robot, subject, answer.status, answer.reason)


def decide(probe: SwarmProbe, robot: str, subject: str, choice: str) -> list[str]:
    """Give a robot evidence, wait for the resulting decision, and return its voters."""
    probe.believe(robot, choice, subject)
    decision = probe.wait_for_decision(subject, [robot])[robot]
    assert decision.choice == choice, (robot, subject, decision.choice)
    return list(decision.voters)


def wait_for_choice(probe: SwarmProbe, robot: str, subject: str) -> str:
    """Wait until a robot publishes a decision on a subject."""
    return str(probe.wait_for_decision(subject, [robot])[robot].choice)


def alive(probe: SwarmProbe, robot: str) -> list[str]:
    """Return the robots that a robot reports as alive."""
    return sorted(probe.statuses[robot].alive)


def term(probe: SwarmProbe, robot: str) -> int:
    """Return a robot's current term."""
    return int(probe.statuses[robot].term)


def log(probe: SwarmProbe, robot: str) -> list[tuple[int, str, str]]:
    """Return the index, subject and choice of each decision in a robot's log."""
    return [(d.index, d.subject, d.choice) for d in probe.log(robot)]
