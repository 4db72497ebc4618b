"""The findings that follow from the status of one robot."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.health.finding_kinds import (
    BELIEFS_UNUSED,
    BUDGET_EXCEEDED,
    FENCED,
    KEY_PROBLEM,
    LINK_PROBLEM,
    LOG_LOST,
    MEMBERS_DIFFER,
    NAME_CONFLICT,
    NO_PROGRESS,
    NO_QUORUM,
    NO_SPARE_VOTER,
    ROBOT_LIED,
    SENDER_LIMITED,
    SWARM_OPEN,
    TASK_PROBLEM,
)
from swarm_consensus.core.log.raft.quorum import majority
from swarm_consensus.core.loop.values.events import RobotStatus

DIRECT_LINK_FIX = (
    'the log needs a direct link to the leader, and the leader one to a majority of the voters; '
    'move the robots closer, or add an access point or mesh routing'
)


def robot_findings(
    status: RobotStatus, conflict: str = '', link_problems: tuple[str, ...] = ()
) -> tuple[Finding, ...]:
    """
    Return the findings of a robot, with likely causes before their effects.

    :param conflict: how another swarm uses this robot's ROS names; '' if none does.
    :param link_problems: what impairs the link.
    """
    if fenced := tuple(finding for finding in status.findings if finding.code == FENCED.code):
        # A fenced robot hears no other robot, which explains whatever else it would report.
        return fenced
    return (
        *([NAME_CONFLICT.finding(conflict, severity=Severity.ERROR)] if conflict else []),
        *(LINK_PROBLEM.finding(text) for text in link_problems),
        *([MEMBERS_DIFFER.finding(status.admission)] if status.admission else []),
        *(finding for finding in status.findings if finding.code != SWARM_OPEN.code),
        *filter(None, [quorum_finding(status)]),
        *_log_findings(status),
        *_radio_findings(status),
        *(TASK_PROBLEM.finding(text) for text in status.task_problems),
        *(KEY_PROBLEM.finding(text) for text in status.key_problems),
        *(BELIEFS_UNUSED.finding(text) for text in status.sight_problems),
        *(SENDER_LIMITED.finding(sender.problem) for sender in status.limited if sender.problem),
        *_voter_findings(status),
        # Last, since it never ends and would hide the others in a summary.
        *(finding for finding in status.findings if finding.code == SWARM_OPEN.code),
    )


def quorum_finding(status: RobotStatus) -> Finding | None:
    """Return why the robot cannot commit, or None if it can, is a guest or awaits a handover."""
    if status.guest or status.handover or status.has_quorum:
        return None
    text = (
        f'no quorum: {len(status.alive)} of {len(status.peers) + 1} robots heard, '
        f'{status.quorum_size} voters needed'
    )
    groups = status.newest_voters or (status.voters,)
    if needed := [voters for group in groups if (voters := _voters_to_start(status, group))]:
        fix = (
            f'start or reconnect {", and ".join(dict.fromkeys(needed))}; '
            'if most are gone for good, see `swarm recover --help`'
        )
    elif status.unheard_voters:
        text = f'no quorum: {describe_unheard(status.unheard_voters, status.last_leader)}'
        fix = DIRECT_LINK_FIX
    elif status.robot in status.voters:
        fix = (
            'enough voters are alive, but no leader is heard; if this lasts, check `election_ticks`'
        )
    else:
        # Voters send nothing to a learner, so it cannot tell a missing link from a failed election.
        last = f' ({status.leader} led last)' if status.leader else ''
        fix = (
            f'enough voters are alive, but no leader is heard{last}. If a voter leads, this robot '
            'needs a direct link to it for the log; otherwise see the findings of the voters'
        )
    return NO_QUORUM.finding(text, fix, Severity.ERROR)


def describe_unheard(voters: Sequence[str], last_leader: str) -> str:
    """Return which live voters a robot does not hear directly."""
    last = f' ({last_leader} led last)' if last_leader in voters else ''
    return f'of the live voters, this robot does not hear {", ".join(voters)} directly{last}'


def _voters_to_start(status: RobotStatus, voters: tuple[str, ...]) -> str:
    """Return which of some voters a majority still needs, or ''."""
    away = sorted(set(voters) - {status.robot, *status.alive, *status.unheard_voters})
    count = majority(len(voters)) - (len(voters) - len(away))
    return f'{count} of the voters {", ".join(away)}' if away and count > 0 else ''


def _log_findings(status: RobotStatus) -> Iterator[Finding]:
    if status.lost:
        yield LOG_LOST.finding(
            'the log of this robot was lost; it does not count until it is readmitted',
            'keep it in reach of a quorum; if the others have none, see `swarm recover --help`',
        )
    if status.accused:
        yield ROBOT_LIED.finding(
            f'proved to have lied: {", ".join(status.accused)}',
            'inspect the robot, and revoke its key',
        )


def _radio_findings(status: RobotStatus) -> Iterator[Finding]:
    radio = status.radio
    if radio is not None:
        problems = [radio.problem] if radio.problem else []
        problems += [f'{link.robot}: {link.problem}' for link in radio.links if link.problem]
        yield from map(no_progress, problems)
    if thinned := [
        counters.traffic_class.name.lower()
        for counters in status.traffic
        if counters.pressure == 1.0
    ]:
        budgets = ['bytes_per_second'] if status.bytes_per_second else []
        budgets += ['radio_bytes_per_second'] if radio and radio.bytes_per_second else []
        yield BUDGET_EXCEEDED.finding(
            f'{" or ".join(budgets) or "bytes_per_second"} is too low: {", ".join(thinned)} '
            'throttled',
            'raise it, or lower the rate of beliefs and writes',
        )


def no_progress(problem: str) -> Finding:
    """Return the finding for a robot that is alive but does not keep up."""
    return NO_PROGRESS.finding(problem, 'check the loss of its links, its disk and the budgets')


def _voter_findings(status: RobotStatus) -> Iterator[Finding]:
    away = sorted(set(status.voters) - {status.robot, *status.alive})
    if status.has_quorum and away and len(status.voters) - len(away) <= status.quorum_size:
        yield NO_SPARE_VOTER.finding(
            f'without {", ".join(away)}, the loss of one more voter ends the quorum',
            'bring the voters back, or replace them with `swarm members`',
        )
    elif status.has_quorum and len(status.voters) == 2 and status.learners:
        yield NO_SPARE_VOTER.finding(
            'there are two voters, so the loss of either ends the quorum',
            f'promote a learner with `swarm members --promote {min(status.learners)}`',
        )
