"""What is known of the surviving robots: from their storage, and from the frames that they send."""

from __future__ import annotations

from collections.abc import Collection

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.log.raft.changes import decode_membership
from swarm_consensus.core.log.raft.entry import UNNAMED_LOG_ID, EntryKind, Membership
from swarm_consensus.core.log.raft.log import RaftLog
from swarm_consensus.core.log.raft.messages import AppendEntries, Heartbeat, VoteRequest
from swarm_consensus.core.log.runtime.differing_logs import stored_differing_peers
from swarm_consensus.core.loop.values.events import FrameArrived
from swarm_consensus.core.members.messages import LogsDiffer
from swarm_consensus.core.radio.link_meter import LinkReport
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.compression import Decompressor
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.radio.wire.frame import (
    STATION_INCARNATION,
    TrafficClass,
    direct_receiver,
    is_encrypted,
)
from swarm_consensus.core.radio.wire.hashes import FENCED_MARK, swarm_hash
from swarm_consensus.core.storage.folder import is_valid_name
from swarm_consensus.core.storage.generation import stored_generation
from swarm_consensus.core.storage.port import Recovered

# Larger than the maximum `frame_bytes_max`.
_BATCH_BYTES_MAX = 1 << 20


@value
class Survivor:
    """
    A robot that still exists.

    :param generation: number of its generation; FENCED_MARK if it belongs to none.
    :param end: term and index of its last log entry; None if unknown.
    :param committed: an index that it knows to be committed.
    :param running: whether its process runs.
    :param leads: whether it was heard as a leader, which it stays only with a quorum.
    :param log_id: the id of its log; 0 if it has none, or the id is unknown.
    :param differs_from: robots whose logs it has found to differ from its own.
    """

    robot: str
    generation: int
    end: tuple[int, int] | None = None
    committed: int = 0
    running: bool = False
    leads: bool = False
    log_id: int = 0
    differs_from: tuple[str, ...] = ()

    @property
    def has_log(self) -> bool:
        """Return whether it is known to hold entries."""
        return self.end is not None and self.end[1] > 0

    def has_other_log_than(self, other: Survivor) -> bool:
        """Return whether the two logs are known to differ."""
        if not (self.log_id and other.log_id):
            return False
        is_named = other.robot in self.differs_from or self.robot in other.differs_from
        return is_named or self.log_id != other.log_id

    def is_ahead_of(self, other: Survivor) -> bool:
        """Return whether its log is known to be more advanced (Raft thesis 3.6.1)."""
        end = other.end or (0, 0)
        return (self.end or end) > end or self.committed > end[1]


def stored_survivor(robot: str, stored: Recovered) -> Survivor:
    """Return a stopped robot as its storage shows it."""
    log = RaftLog(stored.restored)
    mark = stored_generation(stored.records).mark
    peers = stored_differing_peers(stored.records, mark)
    return Survivor(
        robot,
        mark,
        end=(log.last_term, log.last_index),
        committed=log.highest_commit,
        log_id=(stored_membership(stored).log_id or UNNAMED_LOG_ID) if log.highest_commit else 0,
        differs_from=tuple(peer.robot for peer in peers),
    )


def stored_membership(stored: Recovered) -> Membership:
    """Return the latest membership of a log."""
    changes = [each.data for each in stored.entries if each.kind is EntryKind.CONFIG]
    latest = decode_membership(changes[-1]) if changes else None
    return latest or (stored.snapshot.mark.membership if stored.snapshot else Membership(()))


class HeardSurvivors:
    """
    Collects the running robots from overheard frames, whose signatures are not checked.

    A voter without a leader names the end of its log in each campaign, and a halted robot in its
    reports. A learner only reports
    what it has applied, and only to robots that are alive.

    :param robots: the robots of swarm.yaml.
    :ivar found: the robots, by name and generation.
    :ivar encrypted: the robots whose frames were not decrypted, so that nothing is known of them.
    """

    def __init__(self, swarm: str, robots: Collection[str]) -> None:
        self._receivers = {'', *robots}
        self._swarm = swarm_hash(swarm)
        self._expander = Decompressor(_BATCH_BYTES_MAX)
        self.found: dict[tuple[str, int], Survivor] = {}
        self.encrypted: set[str] = set()

    def hear(self, frame: FrameArrived) -> None:
        """Take note of a frame; those of other swarms and of stations are ignored."""
        header = frame.header
        key = robot, mark = header.sender, header.swarm ^ self._swarm
        if mark > FENCED_MARK or header.incarnation == STATION_INCARNATION:
            return
        # Frames to stations carry no generation.
        if direct_receiver(header) not in self._receivers:
            return
        if header.traffic_class > TrafficClass.LOG or not is_valid_name(robot):
            return
        if is_encrypted(frame.signature):
            self.encrypted.add(robot)
            return
        try:
            messages = MESSAGES.decode_batch(self._expander.decompress(frame.batch))
        except MalformedError:
            # It may come from a newer release; its sender runs all the same.
            messages = ()
        seen = self.found.get(key) or Survivor(robot, mark, running=True)
        for message in messages:
            if isinstance(message, (Heartbeat, AppendEntries)):
                seen = replace(seen, leads=True)
            elif isinstance(message, LinkReport):
                seen = replace(seen, committed=max(seen.committed, message.applied))
            # A robot also echoes the requests of a booting peer (core/members/past.py).
            elif isinstance(message, VoteRequest) and message.candidate == robot:
                log_id = message.log_id if message.is_founded else 0
                seen = replace(seen, end=(message.last_term, message.last_index), log_id=log_id)
            elif isinstance(message, LogsDiffer):
                seen = replace(
                    seen,
                    end=(message.last_term, message.last_index),
                    leads=False,
                    log_id=message.log_id,
                    differs_from=tuple(peer.robot for peer in message.peers),
                )
        self.found[key] = seen
