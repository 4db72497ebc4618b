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

from swarm_consensus.core.raft.entry import Membership

ROBOTS_MAX = 4096
NAME_BYTES_MAX = 255
# A name, a colon and a 63-bit number.
TOKEN_BYTES_MAX = NAME_BYTES_MAX + 20

_FORMAT = 1
_U16 = struct.Struct('<H')


def encode_membership(membership: Membership) -> bytes:
    """
    Serialize a membership; equal memberships give equal bytes.

    :param membership: a valid membership (`is_valid_membership`).
    :returns: a format byte, then for each field the name count and the length-prefixed names;
        numbers are 16-bit little-endian, names are UTF-8.
    """
    parts = [bytes([_FORMAT])]
    for names in _decode_fields(membership):
        parts.append(_U16.pack(len(names)))
        for name in names:
            data = name.encode()
            parts += [_U16.pack(len(data)), data]
    return b''.join(parts)


def decode_membership(data: bytes) -> Membership | None:
    """Deserialize a membership, or return None if it is invalid."""
    if data[:1] != bytes([_FORMAT]):
        return None
    fields = []
    at = 1
    try:
        for _ in range(5):
            (count,) = _U16.unpack_from(data, at)
            at += 2
            names = []
            for _ in range(count):
                (size,) = _U16.unpack_from(data, at)
                at += 2 + size
                names.append(data[at - size : at].decode())
            fields.append(tuple(names))
    except (struct.error, UnicodeDecodeError):
        return None
    membership = Membership(*fields)
    # A truncated last name leaves the offset past the end of the data.
    return membership if at == len(data) and is_valid_membership(membership) else None


def _decode_fields(membership: Membership) -> tuple[tuple[str, ...], ...]:
    m = membership
    return m.voters, m.learners, m.outgoing, m.learners_next, m.readmitted


def is_valid_membership(membership: Membership) -> bool:
    """Return whether a membership is consistent and within the size limits."""
    voters, learners, outgoing, learners_next, readmitted = map(set, _decode_fields(membership))
    return (
        all(len(set(names)) == len(names) for names in _decode_fields(membership))
        and bool(voters)
        and not learners & (voters | outgoing)
        and learners_next <= outgoing - voters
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
    if set(voters) == set(old):
        return Membership(voters, learners, readmitted=kept)
    return Membership(
        voters,
        tuple(name for name in learners if name not in old),
        tuple(sorted(old)),
        tuple(name for name in learners if name in old),
        kept,
    )


def leave_joint(joint: Membership) -> Membership:
    """Return the membership that ends the joint phase."""
    learners = tuple(sorted(joint.learners + joint.learners_next))
    return Membership(joint.voters, learners, readmitted=joint.readmitted)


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
