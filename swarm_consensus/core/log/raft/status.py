"""Raft status of one robot for diagnostics, as a copy rather than a live view."""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum, IntEnum

from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.entry import Membership


class Role(IntEnum):
    """A robot's role in its term; the values match msg/SwarmStatus.msg."""

    FOLLOWER = 1
    PRE_CANDIDATE = 2
    CANDIDATE = 3
    LEADER = 4


class Drop(Enum):
    """Reason for dropping a peer's message."""

    STRANGER = 'stranger'  # the sender is not a member
    OWN_NAME = 'own_name'  # the sender uses this robot's name
    STALE = 'stale'  # belongs to a finished term, campaign or request
    OUT_OF_RANGE = 'out_of_range'  # a number that no honest robot sends
    MALFORMED = 'malformed'  # entries with gaps, decreasing terms or mismatched lists
    SECOND_LEADER = 'second_leader'  # a second leader in the same term
    BELOW_COMMIT = 'below_commit'  # would overwrite committed entries
    OTHER_LOG = 'other_log'  # belongs to a log with another id
    HALTED = 'halted'  # arrived while the log is halted
    UNASKED = 'unasked'  # an unsolicited response, or a message for another role
    LEADER_HEARD = 'leader_heard'  # a vote request while in contact with the leader
    TOO_LARGE = 'too_large'  # a snapshot larger than snapshot_bytes_max
    OVERLOADED = 'overloaded'  # exceeds this robot's concurrency limits


@value
class LogConflict:
    """
    A conflict between a peer's log and the locally committed entries.

    A crash cannot cause this. It means that disks lost acknowledged data, by being emptied or
    restored from an older copy, and that robots continued from there. Neither log is overwritten; a
    robot never follows a leader of the other one.

    :param robot: the peer.
    :param index: log index of the conflict; 0 if the logs have different ids.
    :param term: term of the local entry; 0 if it is not in the log.
    :param other_term: term of the leader's entry; 0 if it is covered by a snapshot that conflicts
        with the entries up to `index`.
    """

    robot: str
    index: int
    term: int
    other_term: int


@value
class RaftStatus:
    """
    Raft status of one robot.

    :param leader: leader of the current term; '' if unknown.
    :param term: latest term seen.
    :param vote: robot that this robot voted for in that term; '' if there is none.
    :param commit_index: last entry known to be committed.
    :param first_index: first log entry in memory.
    :param snapshot_index: last entry covered by the latest snapshot; 0 if there is none.
    :param last_index: last index of the local log.
    :param persisted_index: last durable index of the local log.
    :param has_quorum: whether this robot leads with a quorum or is in contact with a leader.
    :param quorum_size: voters needed to commit (of the larger half while joint).
    :param match: at the leader, each robot's last known durable index; empty otherwise.
    :param proposals: number of pending local proposals.
    :param reads: number of pending local reads.
    :param transfer: target of the leadership transfer that is blocking proposals; '' if there is
        none.
    :param drops: number of peer messages dropped since startup, by reason; omits zero counts.
    :param changing: whether a membership change is in progress or, at the leader, not yet possible.
    :param lost: token for the loss of this robot's log (HardState.lost); '' if there is none.
    :param outside: a robot that holds a log excluding this robot; '' if there is none.
    """

    robot: str
    role: Role
    leader: str
    term: int
    vote: str
    commit_index: int
    first_index: int
    snapshot_index: int
    last_index: int
    persisted_index: int
    has_quorum: bool
    quorum_size: int
    membership: Membership
    match: Mapping[str, int]
    proposals: int
    reads: int
    transfer: str
    drops: Mapping[Drop, int]
    changing: bool = False
    lost: str = ''
    outside: str = ''
