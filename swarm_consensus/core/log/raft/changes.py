"""
Pure functions for membership changes, tested against naive reference versions.

Voter changes use joint consensus (thesis 4.3): the current membership changes to a joint one, which
needs both old and new voters to agree, and then to the new one. Any two quorums of consecutive
memberships therefore overlap, however many voters change. Changing only learners affects no quorum
and needs no joint phase.

Only a learner can be promoted to voter, so that it has the log before its vote is needed (4.2.1).
"""

from __future__ import annotations

from collections.abc import Iterable
import struct

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.raft.entry import LOG_ID_MAX, Membership

ROBOTS_MAX = 4096
NAME_BYTES_MAX = 255
# A name, a colon and a 63-bit number.
TOKEN_BYTES_MAX = NAME_BYTES_MAX + 20

# The number of name lists in each layout. The second layout ends with the log id.
_LISTS = {1: 5, 2: 6}
_U16 = struct.Struct('<H')
_U32 = struct.Struct('<I')


def encode_membership(membership: Membership) -> bytes:
    """
    Serialize a membership; equal memberships give equal bytes.

    :param membership: a valid membership (`is_valid_membership`).
    :returns: a layout byte, then for each list the name count and the length-prefixed names;
        numbers are little-endian, names are UTF-8.
    """
    layout = 2 if membership.log_id or membership.unstarted else 1
    parts = [bytes([layout])]
    for names in _name_lists(membership)[: _LISTS[layout]]:
        parts.append(_U16.pack(len(names)))
        for name in names:
            data = name.encode()
            parts += [_U16.pack(len(data)), data]
    if layout == 2:
        parts.append(_U32.pack(membership.log_id))
    return b''.join(parts)


def decode_membership(data: bytes) -> Membership | None:
    """Deserialize a membership, or return None if it is invalid."""
    layout = data[0] if data else 0
    if layout not in _LISTS:
        return None
    fields = []
    log_id = 0
    at = 1
    try:
        for _ in range(_LISTS[layout]):
            (count,) = _U16.unpack_from(data, at)
            at += 2
            names = []
            for _ in range(count):
                (size,) = _U16.unpack_from(data, at)
                at += 2 + size
                names.append(data[at - size : at].decode())
            fields.append(tuple(names))
        if layout == 2:
            (log_id,) = _U32.unpack_from(data, at)
            at += _U32.size
    except (struct.error, UnicodeDecodeError):
        return None
    voters, learners, outgoing, learners_next, readmitted, *later = fields
    unstarted = later[0] if later else ()
    membership = Membership(
        voters, learners, outgoing, learners_next, readmitted, unstarted, log_id
    )
    # A truncated last name leaves the offset past the end of the data.
    return membership if at == len(data) and is_valid_membership(membership) else None


def _name_lists(membership: Membership) -> tuple[tuple[str, ...], ...]:
    m = membership
    return m.voters, m.learners, m.outgoing, m.learners_next, m.readmitted, m.unstarted


def is_valid_membership(membership: Membership) -> bool:
    """Return whether a membership is consistent and within the size limits."""
    lists = _name_lists(membership)
    voters, learners, outgoing, learners_next, readmitted, unstarted = map(set, lists)
    return (
        all(len(set(names)) == len(names) for names in lists)
        and bool(voters)
        and not learners & (voters | outgoing)
        and learners_next <= outgoing - voters
        and unstarted <= voters | learners | outgoing
        and 0 <= membership.log_id <= LOG_ID_MAX
        and len(membership.robots) <= ROBOTS_MAX
        and len(readmitted) <= ROBOTS_MAX
        and all(_fits(name, NAME_BYTES_MAX) for name in membership.robots)
        and all(_fits(token, TOKEN_BYTES_MAX) for token in readmitted)
    )


def _fits(name: str, bytes_max: int) -> bool:
    try:
        return 0 < len(name.encode()) <= bytes_max
    except UnicodeEncodeError:
        # A lone surrogate is not valid text.
        return False


def change_error(membership: Membership, voters: Iterable[str], learners: Iterable[str]) -> str:
    """
    Return a readable reason why a membership change is invalid, or '' if it is valid.

    :param membership: the current membership.
    """
    voters = list(voters)
    learners = list(learners)
    if membership.joint:
        return 'a change is under way: the membership is joint'
    if not voters:
        return 'no voter would be left'
    seen: set[str] = set()
    for name in voters + learners:
        if not _fits(name, NAME_BYTES_MAX):
            return f'{name!r} is no name of a robot: 1 to {NAME_BYTES_MAX} bytes of text'
        if name in seen:
            return f'{name} is named twice'
        seen.add(name)
    if len(seen) > ROBOTS_MAX:
        return f'{len(seen)} robots are too many: {ROBOTS_MAX} at most'
    held = set(membership.robots)
    for name in voters:
        if name not in held:
            return f'{name} is to vote and does not hold the log: make it a learner first'
    return ''


def begin_change(
    membership: Membership,
    voters: Iterable[str],
    learners: Iterable[str],
    readmitted: Iterable[str] = (),
) -> Membership:
    """
    Return the first membership of a valid change; it is joint if the voters change.

    :param membership: the current membership, which must not be joint.
    :param readmitted: log-loss tokens (HardState.lost) that the change handles. Each robot's newest
        token is kept until the robot becomes a voter again.
    """
    voters = tuple(sorted(voters))
    learners = tuple(sorted(learners))
    tokens = {robot_of_token(token): token for token in (*membership.readmitted, *readmitted)}
    kept = tuple(sorted(token for robot, token in tokens.items() if robot not in voters))
    old = membership.voters
    unstarted = tuple(name for name in membership.unstarted if name in voters + learners)
    final = Membership(voters, learners, (), (), kept, unstarted, membership.log_id)
    if set(voters) == set(old):
        return final
    return replace(
        final,
        learners=tuple(name for name in learners if name not in old),
        outgoing=tuple(sorted(old)),
        learners_next=tuple(name for name in learners if name in old),
    )


def leave_joint(joint: Membership) -> Membership:
    """Return the membership that ends the joint phase."""
    learners = tuple(sorted(joint.learners + joint.learners_next))
    return replace(joint, learners=learners, outgoing=(), learners_next=())


def robot_of_token(token: str) -> str:
    """Return the robot named in a log-loss token (HardState.lost)."""
    return token.rpartition(':')[0]


def has_members(membership: Membership, voters: Iterable[str], learners: Iterable[str]) -> bool:
    """Return whether a membership is not joint and has exactly these voters and learners."""
    return (
        not membership.joint
        and set(membership.voters) == set(voters)
        and set(membership.learners) == set(learners)
    )
