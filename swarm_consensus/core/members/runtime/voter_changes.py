"""The initial voters, and local requests to change them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from swarm_consensus.core.base.reasons import TOO_MANY_WAIT
from swarm_consensus.core.base.records import FIRST_BOOT_KEY, Record
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.effects import ChangeEnd, ChangeResult, Persist
from swarm_consensus.core.log.raft.entry import Membership, Restored, Snapshot, SnapshotMark
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.members.messages import VoterChangeRequest, VoterChangeResponse
from swarm_consensus.core.storage.port import Storage

# Changes run one at a time; this limits the requests waiting for a response.
CHANGES_MAX = 64

_STATUSES = {
    ChangeEnd.DONE: Status.DECIDED,
    ChangeEnd.ILLEGAL: Status.REFUSED,
    ChangeEnd.BUSY: Status.REFUSED,
    ChangeEnd.NOT_LEADER: Status.NO_QUORUM,
    ChangeEnd.UNKNOWN: Status.UNKNOWN,
}


def first_membership(config: RuntimeConfig) -> Membership:
    """
    Return the initial membership of a new swarm, in swarm.yaml order.

    The first `voters_max` robots vote and the rest are learners; with `voters_max` 0, all vote. Of
    four robots only three vote, since a fourth voter would not improve fault tolerance.
    """
    count = min(config.voters_max or len(config.robots), len(config.robots))
    if config.voters_max and count > 2:
        count -= 1 - count % 2
    return Membership(config.robots[:count], config.robots[count:])


def initialize_log(
    config: RuntimeConfig, storage: Storage, incarnation: int, restored: Restored
) -> Restored:
    """
    Return Raft's initial state; on a robot's first run, persist the initial membership.

    The initial membership is thus fixed when the swarm is created, regardless of later swarm.yaml
    changes that only some robots have read. With `rejoin`, the storage is empty because the disk is
    new, and the robot must not count until it is readmitted.

    :raises StorageFull: if the disk is full.
    """
    if restored.snapshot is not None or restored.entries:
        return restored
    first = Snapshot(SnapshotMark(0, 0, first_membership(config)), b'')
    hard_state = restored.hard_state
    if config.rejoin and not hard_state.lost:
        hard_state = replace(hard_state, lost=f'{config.robot}:{incarnation}')
    first_boot = Record(FIRST_BOOT_KEY, str(incarnation).encode())
    storage.write(Persist(hard_state=hard_state, snapshot=first), (first_boot,))
    return replace(restored, hard_state=hard_state, snapshot=first)


class VoterChanges(Feature):
    """Runtime feature that handles local requests to change the membership."""

    requests = (VoterChangeRequest,)

    def __init__(self, core: Core) -> None:
        self._config = core.config
        self._members = core.members
        self._log_members = core.log_members
        self._tick_ns = core.config.tick_ns
        self._raft = core.raft
        self._new_request_id = core.request_ids.new_read
        self._waiting: dict[str, int] = {}

    def handle(self, request: VoterChangeRequest, now_ns: int, outputs: list[Output]) -> None:
        """Validate a request and submit it to the log, which completes it by its deadline."""
        reason = self._log_members.unavailable_reason or self._refusal_reason(request, now_ns)
        if reason:
            outputs.append(self._response(request.key, Status.REFUSED, reason))
            return
        request_id = self._new_request_id()
        self._waiting[request_id] = request.key
        ticks = max(1, request.timeout_ns // self._tick_ns)
        self._raft.change_membership(request_id, request.voters, request.learners, ticks)

    def _refusal_reason(self, request: VoterChangeRequest, now_ns: int) -> str:
        if request.timeout_ns <= 0:
            return 'the timeout must be greater than 0 s'
        if len(self._waiting) >= CHANGES_MAX:
            return TOO_MANY_WAIT
        named = request.voters + request.learners
        twice = [robot for robot in named if named.count(robot) > 1]
        if twice:
            return f"'{twice[0]}' is named twice"
        # Departing robots may already be missing from every file, and may be removed one at a time.
        known = {*self._config.robots, *self._raft.membership.robots}
        strangers = [robot for robot in named if robot not in known]
        return self._admission_refusal_reason(strangers, now_ns) if strangers else ''

    def _admission_refusal_reason(self, strangers: Sequence[str], now_ns: int) -> str:
        """Return why robots unknown to swarm.yaml and the log cannot be admitted, or ''."""
        robots = ', '.join(sorted(self._config.robots))
        if not self._config.open_membership:
            return (
                f"'{strangers[0]}' is not among the robots of the swarm ({robots}); name it in "
                'swarm.yaml of every robot first'
            )
        alive = self._members.alive(now_ns)
        absent = [robot for robot in strangers if robot not in alive]
        if absent:
            return (
                f"'{absent[0]}' is not running, and not among the robots of swarm.yaml "
                f'({robots}): start it first, as a guest: `swarm up FILE --guests {absent[0]}`'
            )
        return ''

    def on_change_ended(self, result: ChangeResult, outputs: list[Output]) -> None:
        """Respond to the caller that waits for this change."""
        key = self._waiting.pop(result.request_id, None)
        if key is not None:
            outputs.append(self._response(key, _STATUSES[result.end], result.reason))

    def _response(self, key: int, status: Status, reason: str) -> VoterChangeResponse:
        membership = self._raft.status().membership
        return VoterChangeResponse(key, status, reason, membership.voters, membership.learners)
