"""
Recall across the swarm: queries all robots' memories and answers peers' queries.

Memories are searched and read outside this loop, because a language model takes longer than a step
may.
"""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.features.mapping.recall.messages import (
    MemoryCheck,
    MemoryChecked,
    MemoryFetch,
    MemoryFetched,
    MemorySearch,
    MemorySearched,
    RecallInput,
    RecallRequest,
    RecallResponse,
    SketchSyncRequest,
    SketchSyncResponse,
    SketchUpdate,
)
from swarm_consensus.features.mapping.recall.protocol.effects import (
    Fetch,
    LocalSearch,
    Recalled,
    RecallSend,
    VerifyScores,
)
from swarm_consensus.features.mapping.recall.protocol.messages import (
    Message,
    RecallQuestion,
    RecallReply,
)
from swarm_consensus.features.mapping.recall.protocol.team import TeamRecall
from swarm_consensus.features.mapping.recall.settings import RecallSettings

# Interval at which a question is resent to robots that have not answered.
REPEAT_NS = SECOND // 10
NO_MEMORY = 'this robot has no memories; set consensus: {memory: true} in swarm.yaml'


class RecallFeature(Feature):
    """Runtime feature for recall."""

    needs_disk = False
    dormant = True

    def __init__(self, core: Core) -> None:
        config = core.config
        self._robot = config.robot
        self._robots = config.robots
        self._has_memory = config.of(RecallSettings).memory
        self._tick_ns = config.tick_ns
        self._members = core.members
        self._sender = core.sender
        # Deadline of each pending sketch sync request, by key.
        self._syncing: dict[int, int] = {}
        self.team = TeamRecall(
            # Deriving question numbers from the nonce makes them differ between boots.
            *(config.robot, core.boot.nonce >> 24 << 24, max(1, REPEAT_NS // config.tick_ns))
        )

    def handle(self, request: RecallInput, now_ns: int, outputs: list[Output]) -> None:
        """Query all robots, or process a result from the local memory store."""
        self.dormant = False
        if isinstance(request, MemorySearched):
            self.team.searched(request.asker or self._robot, request.reply)
        elif isinstance(request, MemoryFetched):
            asker = request.asker or self._robot
            self.team.fetched(asker, request.number, dict(request.memories))
        elif isinstance(request, MemoryChecked):
            self.team.checked(request.number, request.overstated)
        elif isinstance(request, SketchUpdate):
            # Guests are never queried.
            if self._robot in self._robots:
                self.team.sketches.publish(request.robots, request.sketch)
        elif isinstance(request, SketchSyncRequest):
            self._syncing[request.key] = now_ns + request.timeout_ns
        elif reason := self._refusal_reason(request):
            outputs.append(RecallResponse(request.key, Status.REFUSED, reason))
        else:
            there = self._members.configured_alive(now_ns)
            absent = set(self._robots) - {self._robot, *there}
            ticks = request.timeout_ns // self._tick_ns
            self.team.ask(request.key, request.question, there, absent, ticks)
        self._carry_out(outputs)

    def _refusal_reason(self, request: RecallRequest) -> str:
        for robot in request.question.robots:
            if robot != self._robot and robot not in self._robots:
                return f"there is no robot '{robot}'; there are {', '.join(self._robots)}"
        return '' if self._has_memory else NO_MEMORY

    def receive(
        self, receipt: Receipt[object], message: Message, now_ns: int, outputs: list[Output]
    ) -> None:
        """Process a message from a peer."""
        self.dormant = False
        if isinstance(message, RecallQuestion) and not self._has_memory:
            self._sender.offer(RecallReply(message.number, False, ()), (receipt.sender,))
            return
        self.team.receive(receipt.sender, message, receipt.incarnation)
        self._carry_out(outputs)

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """Advance the timers by `ticks`."""
        self.team.pass_time(ticks, ticks_max)

    def on_peer_reconnected(self) -> None:
        """Announce the current sketch to a reconnected robot."""
        self.team.sketches.on_peer_reconnected()

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Send sketches and emit the results of expired timers."""
        if not self._has_memory:
            return
        sketches = self.team.sketches
        sketches.stretch = self._sender.overlay.stretch
        due = sketches.ticks_until_due()
        if due is not None and due <= 0:
            sketches.send(self._members.configured_alive(now_ns))
        for key, until_ns in tuple(self._syncing.items()):
            if now_ns >= until_ns or sketches.is_acknowledged(
                self._members.configured_alive(now_ns)
            ):
                del self._syncing[key]
                outputs.append(SketchSyncResponse(key))
        self._carry_out(outputs)

    def _carry_out(self, outputs: list[Output]) -> None:
        for effect in self.team.take_effects():
            if isinstance(effect, RecallSend):
                self._sender.offer(effect.message, effect.to)
            elif isinstance(effect, LocalSearch):
                outputs.append(MemorySearch(self._asker(effect.asker), effect.number, effect.query))
            elif isinstance(effect, Fetch):
                asker = self._asker(effect.asker)
                outputs.append(MemoryFetch(asker, effect.number, effect.numbers, effect.pictures))
            elif isinstance(effect, VerifyScores):
                outputs.append(MemoryCheck(effect.number, effect.text, effect.claims))
            else:
                outputs.append(self._response(effect))

    def _response(self, recalled: Recalled) -> RecallResponse:
        reason, coverage = recalled.findings.refusal, recalled.coverage
        status = Status.REFUSED if reason else Status.DECIDED
        if not (coverage.answered or coverage.skipped or recalled.findings.memories):
            status, reason = Status.UNKNOWN, 'no memories were searched'
        if reason and coverage.silent:
            reason += f'; no answer from {", ".join(coverage.silent)}'
        return RecallResponse(
            *(recalled.key, status, reason),
            *(recalled.findings, coverage, coverage.sketch_age_ticks * self._tick_ns),
        )

    def _asker(self, robot: str) -> str:
        return '' if robot == self._robot else robot

    def dropped(self) -> dict[str, int]:
        """Return the number of dropped messages by reason."""
        return {f'RECALL_{name}': count for name, count in self.team.dropped.items()}

    def ticks_until_due(self, now_ns: int) -> int:
        """Return 1 while a request is pending, otherwise the ticks until a sketch is due."""
        if self._syncing or not self.team.idle:
            return 1
        due = self.team.sketches.ticks_until_due() if self._has_memory else None
        return NEVER if due is None else max(1, due)
