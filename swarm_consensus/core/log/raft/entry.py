"""
Log entries and the persistent state that a robot restores after a reboot.

These values are sent and stored, so their fields have simple types only.
"""

from __future__ import annotations

from enum import IntEnum

from swarm_consensus.core.base.values import value

# The id of a stored log that was begun without one. Its copies may share no entry, since each is
# compacted by itself, so nothing but the swarm and its generation can identify them.
UNNAMED_LOG_ID = 1
LOG_ID_MAX = 2**32 - 1


class EntryKind(IntEnum):
    """Type of a log entry."""

    NOOP = 0  # first entry of a leader's term; the state machine skips it
    COMMAND = 1  # payload of a proposal, opaque to Raft
    CONFIG = 2  # a membership change


@value
class Entry:
    """
    A log entry.

    :param index: position in the log, contiguous from 1.
    :param term: term of the leader that appended it; never decreases along a log.
    :param kind: type of the entry.
    :param data: the command, opaque to Raft. A proposal forwarded twice may appear twice; the state
        machine deduplicates it by the origin and request ID in the data.
    """

    index: int
    term: int
    kind: EntryKind
    data: bytes = b''


@value
class HardState:
    """
    State that must be durable before it is revealed to peers.

    :param term: latest term seen.
    :param vote: robot that this robot voted for in that term; '' if there is none.
    :param lost: '' normally; after a log loss, a unique token (`robot:incarnation` of the boot that
        detected it). The robot has forgotten what it acknowledged, so it neither votes nor
        campaigns, and its acknowledgements do not count. Its responses carry the token. The leader
        then demotes it to learner with a membership change that lists the token in
        `Membership.readmitted` and commits without it. Once the robot knows that *this* change is
        committed, it is an ordinary learner and clears the token. Any other membership in which it
        is not a voter is insufficient, because it may predate its promotion.
    """

    term: int = 0
    vote: str = ''
    lost: str = ''


@value
class Membership:
    """
    The robots that replicate the log.

    :param voters: robots that count for elections and commits (the incoming half while joint).
    :param learners: robots that replicate the log but do not vote.
    :param outgoing: voters of the old configuration; empty unless joint. While joint, elections and
        commits need a majority of both `voters` and `outgoing`.
    :param learners_next: outgoing voters that become learners when the joint phase ends.
    :param readmitted: tokens of handled log losses (HardState.lost). Each is carried through later
        changes, so that snapshots include it, until its robot is a voter again.
    :param unstarted: members that have not held the log yet (identity.py).
    :param log_id: the number that the first leader drew; 0 if the log was begun without one.
    """

    voters: tuple[str, ...]
    learners: tuple[str, ...] = ()
    outgoing: tuple[str, ...] = ()
    learners_next: tuple[str, ...] = ()
    readmitted: tuple[str, ...] = ()
    unstarted: tuple[str, ...] = ()
    log_id: int = 0

    @property
    def joint(self) -> bool:
        """Whether this is a joint configuration."""
        return bool(self.outgoing)

    @property
    def robots(self) -> tuple[str, ...]:
        """All members without duplicates, voters first."""
        return tuple(dict.fromkeys(self.voters + self.outgoing + self.learners))


@value
class SnapshotMark:
    """
    Position of a snapshot, which replaces the log up to and including `index`.

    :param index: last entry that the snapshot covers.
    :param term: term of that entry.
    :param membership: membership in effect at that entry.
    """

    index: int
    term: int
    membership: Membership


@value
class SnapshotPart:
    """The bytes from `offset` on of the snapshot that will cover the log up to `index`."""

    index: int
    offset: int
    data: bytes


@value
class Snapshot:
    """
    The state after an entry, replacing the log up to that entry.

    :param mark: position of the snapshot.
    :param data: the state, opaque to Raft; equal states give equal bytes.
    """

    mark: SnapshotMark
    data: bytes


@value
class Restored:
    """
    State loaded from storage at startup; the default represents a new robot.

    :param hard_state: last durable term and vote.
    :param entries: durable log after the snapshot, without gaps.
    :param snapshot: the snapshot that precedes the log, if any. With index and term 0, it only
        provides a new robot's initial membership.
    :param applied: last entry applied to a durable state machine; entries up to it are not
        delivered again. 0 if the state machine is rebuilt from the snapshot and log.
    :param committed: index known to be committed. Entries up to it are delivered once a leader
        confirms them, and cannot be overwritten meanwhile.
    """

    hard_state: HardState = HardState()
    entries: tuple[Entry, ...] = ()
    snapshot: Snapshot | None = None
    applied: int = 0
    committed: int = 0
