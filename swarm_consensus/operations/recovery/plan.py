"""Decides whether a swarm may be recovered from a robot, and says what that costs."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.raft.quorum import has_quorum
from swarm_consensus.core.radio.wire.hashes import FENCED_MARK, GENERATION_MAX
from swarm_consensus.core.storage.generation import Generation, join_command, stored_generation
from swarm_consensus.core.storage.port import Recovered
from swarm_consensus.operations.recovery.survivors import (
    Survivor,
    stored_membership,
    stored_survivor,
)

LOSSES = (
    'Writes that only the missing robots held are lost, even if they were acknowledged.',
    'Locks and leases are rolled back to this point and last for their remaining time. Log '
    'indexes, and so fencing tokens, jump ahead; key versions and decision revisions may be given '
    'out again.',
    'Tasks and mission steps that ended later will run again.',
    'Stops that no survivor heard are lost, and stops that were released later may hold again.',
    'Until a missing voter hears the recovered swarm, it can go on with other missing voters.',
)

# A clock that is far ahead must leave this many generation numbers for later recoveries.
_SPARE_GENERATIONS = 2**20


class RecoveryError(Exception):
    """The recovery is refused or impossible, and nothing was changed; the message says why."""


@value
class RecoveryPlan:
    """
    A recovery that has passed the checks.

    :param source: the robot whose log is kept.
    :param generation: the generation that it founds.
    :param missing: the voters that will be fenced.
    :param doubts: what could not be checked, and the objections that were overridden.
    """

    source: Survivor
    generation: Generation
    membership: Membership
    missing: tuple[str, ...]
    doubts: tuple[str, ...]

    def lines(self) -> list[str]:
        """Return what the operator must know before agreeing."""
        source, last = self.source, self.generation.last_index
        lines = [
            f'The swarm continues from entry {last} of {source.robot}, which becomes its only '
            'voter.',
            f'Missing voters, fenced if they return: {", ".join(self.missing) or "none"}.',
        ]
        if last > source.committed:
            lines.append(
                f'  - The last {last - source.committed} entries are not known to be committed. '
                'They take effect now, even if their callers were told UNKNOWN.'
            )
        lines += [f'  - {each}' for each in LOSSES]
        return lines + [f'WARNING: {each}' for each in self.doubts]


def plan_recovery(
    robot: str,
    stored: Recovered,
    others: Sequence[Survivor],
    *,
    allowed: Collection[str] | None,
    now_ms: int,
    named: Collection[str] = (),
    force: bool = False,
) -> RecoveryPlan:
    """
    Check a recovery from the storage of a robot.

    :param others: the other robots that were found.
    :param allowed: the robots of swarm.yaml; None if membership is open.
    :param now_ms: wall-clock time, which orders recoveries that know nothing of each other.
    :param named: further survivors, according to the operator.
    :param force: accept a source that is not the most advanced.
    :raises RecoveryError: it is needless, impossible, or would lose more than necessary.
    """
    source = stored_survivor(robot, stored)
    old = stored_membership(stored)
    own = stored_generation(stored.records).generation
    if source.end is None or not source.has_log:
        raise RecoveryError(f'{robot} has no log: recover from another robot, or restore a backup')
    found = _peers_in(own, others, named)
    _check_stopped(robot, found)
    # With differing logs, a recovery is the operator's choice, whichever side has a quorum.
    peers = [each for each in found if not each.has_other_log_than(source)]
    rivals = sorted({*source.differs_from, *(each.robot for each in found if each not in peers)})
    is_choice = bool(rivals) or any(each.differs_from for each in found)
    alive = {robot, *named, *(each.robot for each in peers if each.has_log)}
    if not is_choice and source.generation != FENCED_MARK and has_quorum(old, alive):
        raise RecoveryError(_needless(robot, own, [each for each in old.voters if each in alive]))
    objections = list(_objections(source, own, peers, others))
    if objections and not force:
        raise RecoveryError('; '.join(objections) + '. To accept the loss, add --force')

    survivors, missing = _other_voters(robot, old, peers)
    last_term, last_index = source.end
    generation = Generation(
        number=_next_number(own, now_ms),
        origin=own.origin,
        previous=own.number,
        last_term=last_term,
        last_index=last_index,
        survivors=survivors,
    )
    return RecoveryPlan(
        source=source,
        generation=generation,
        membership=_with_only_voter(robot, old, missing, allowed),
        missing=missing,
        doubts=(*objections, *_dropped_logs(rivals), *_uncompared_logs(old, peers)),
    )


def _peers_in(
    own: Generation, others: Sequence[Survivor], named: Collection[str]
) -> list[Survivor]:
    """Return the found robots of this generation, and those that only the operator names."""
    peers = [each for each in others if each.generation == own.number]
    found = {each.robot for each in peers}
    return peers + [Survivor(robot, own.number) for robot in named if robot not in found]


def _check_stopped(robot: str, peers: Sequence[Survivor]) -> None:
    """Raise RecoveryError if the swarm has a leader, or the robot runs elsewhere."""
    if leaders := [each.robot for each in peers if each.leads]:
        raise RecoveryError(f'{leaders[0]} leads, so a quorum is alive; nothing needs recovery')
    if any(each.robot == robot for each in peers):
        raise RecoveryError(f'{robot} runs on another machine: stop it, and recover there')


def _other_voters(
    robot: str, old: Membership, peers: Sequence[Survivor]
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the voters besides the robot: those that have survived, and the missing ones."""
    voters = [each for each in dict.fromkeys(old.voters + old.outgoing) if each != robot]
    found = {each.robot for each in peers}
    survivors = tuple(each for each in voters if each in found)
    missing = tuple(each for each in voters if each not in found)
    return survivors, missing


def _next_number(own: Generation, now_ms: int) -> int:
    """Return the number of the new generation; raise RecoveryError if none is left."""
    if own.number == GENERATION_MAX:
        raise RecoveryError('the generation numbers are used up: restore a backup')
    return max(own.number + 1, min(now_ms, GENERATION_MAX - _SPARE_GENERATIONS))


def _with_only_voter(
    robot: str, old: Membership, missing: Collection[str], allowed: Collection[str] | None
) -> Membership:
    """Return the membership in which the robot alone votes, and the allowed others are learners."""
    learners = tuple(x for x in old.robots if x != robot and (allowed is None or x in allowed))
    # A robot that follows begins with an empty log. A missing voter with one has lost its disk.
    unstarted = tuple(x for x in learners if x not in missing or x in old.unstarted)
    return Membership((robot,), learners, unstarted=unstarted, log_id=old.log_id)


def _dropped_logs(rivals: Sequence[str]) -> list[str]:
    """Return a warning about the robots with another log, if there are any."""
    text = f'the log of {", ".join(rivals)} differs, and its writes will no longer be served'
    return [text] if rivals else []


def _uncompared_logs(old: Membership, peers: Sequence[Survivor]) -> list[str]:
    """Return a warning for each member whose last log entry is unknown."""
    return [
        f'the log of {each.robot} could not be compared; stop it, and run `swarm recover FILE '
        '--dry-run` on it. If it is more advanced, it will be fenced'
        for each in peers
        if each.end is None and each.robot in old.robots
    ]


def _needless(robot: str, own: Generation, voters: Sequence[str]) -> str:
    if own.number and list(voters) == [robot]:
        return f'{robot} has been recovered already (generation {own.number}): start it'
    return (
        f'a quorum of the voters still exists ({", ".join(voters)}): start them, and replace the '
        'others with `swarm members`. If a directory on this machine is outdated, move it away'
    )


def _objections(
    source: Survivor, own: Generation, peers: Sequence[Survivor], others: Sequence[Survivor]
) -> Iterator[str]:
    robot = source.robot
    if source.generation == FENCED_MARK:
        yield (
            f'{robot} was fenced by generation {own.number}, which has newer data: run '
            f'{join_command(robot, own.number)}'
        )
        return
    for each in others:
        if own.number < each.generation < FENCED_MARK:
            yield (
                f'{each.robot} is in the later generation {each.generation}: start {robot}, which '
                'then follows or says what to do'
            )
            return
    if ahead := [each for each in peers if each.is_ahead_of(source)]:
        best = max(ahead, key=lambda each: (each.end or (0, 0), each.committed))
        yield f'{best.robot} has a more advanced log than {robot}: recover from {best.robot}'
