"""
Tells robots of other generations about this one, and acts on such news (docs/backup.md).

Safety does not depend on this module: the guard drops every frame of another generation. The news
only makes a robot of a replaced generation follow the new one, or stop serving. Either is written
to the disk, and takes effect with a restart of the runtime.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.health.finding_kinds import FENCED, OTHER_GENERATION, RECOVERY_UNCONFIRMED
from swarm_consensus.core.log.fence_messages import GenerationNews
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.values.events import FrameArrived, Notice, Output, RestartRequired
from swarm_consensus.core.radio.runtime.message_kinds import GENERATION_NEWS
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.radio.wire.frame import STATION_INCARNATION, FrameHeader, direct_receiver
from swarm_consensus.core.radio.wire.hashes import FENCED_MARK, recovery_hash, swarm_hash
from swarm_consensus.core.storage.folder import is_valid_name
from swarm_consensus.core.storage.generation import (
    Generation,
    GenerationRecord,
    GenerationStatus,
    join_command,
    stored_generation,
)

# The news is repeated at growing intervals, since a robot of a restored copy never reacts.
REPEAT_NS_MIN = SECOND // 10
REPEAT_NS_MAX = 4 * SECOND
# Any sender can invent names, so both the state and the rate of news are bounded.
OTHERS_MAX = 128
GAP_NS = SECOND // 100
# A robot that has not reacted for this long is reported, until it is silent for as long.
REPORT_NS = 10 * SECOND

# Other kinds are skipped, so an unproven sender reaches no other decoder.
_NEWS: Codec[GenerationNews] = Codec({GENERATION_NEWS: GenerationNews})


@dataclass(slots=True)
class _ForeignRobot:
    """One boot of a robot of another generation; `mark` is its number or FENCED_MARK."""

    nonce: int
    mark: int
    first_ns: int
    heard_ns: int
    due_ns: int
    repeat_ns: int = REPEAT_NS_MIN


class Fence(Feature):
    """
    One robot's dealings with the other generations of its swarm.

    :param proven: returns whether a robot's key has signed a frame; true in a swarm without keys.
    :param liars: the news of this many robots is not believed. The level `agreed` promises to go
        on despite liars, so they must not be able to end it.
    """

    def __init__(
        self, core: Core, proven: Callable[[FrameHeader, bytes, bytes], bool], liars: int
    ) -> None:
        self._core = core
        config = core.config
        self._config = config
        self._proven = proven
        self._record = stored_generation(core.boot.records)
        self._swarm = swarm_hash(config.swarm)
        self._channel = recovery_hash(config.swarm)
        self._liars = liars
        self._others: dict[str, _ForeignRobot] = {}
        self._next_ns = core.boot.time_ns
        # The generation that each robot has announced, and when.
        self._announced: dict[str, tuple[Generation, int]] = {}

    def on_foreign_frame(self, frame: FrameArrived, now_ns: int, outputs: list[Output]) -> bool:
        """
        Inspect a frame that the guard has dropped as foreign; return whether the runtime must end.

        :raises StorageFull: the robot must leave its generation, and cannot store that.
        """
        header = frame.header
        if header.swarm == self._channel:
            news = self._authentic_news(frame)
            return news is not None and self._on_generation_news(
                header.sender, news, now_ns, outputs
            )
        if header.swarm ^ self._swarm <= FENCED_MARK:
            self._send_generation_news(header, now_ns)
        return False

    # -- sending -----------------------------------------------------------------------------------

    def _send_generation_news(self, header: FrameHeader, now_ns: int) -> None:
        kept = self._record
        mark = header.swarm ^ self._swarm
        member = kept.status is GenerationStatus.MEMBER
        if not kept.generation.number or kept.status is GenerationStatus.JOINING:
            return
        if mark in (kept.mark, kept.generation.number) or not is_valid_name(header.sender):
            return
        # Frames from and to stations have no generation.
        if header.incarnation == STATION_INCARNATION:
            return
        if direct_receiver(header) not in ('', self._config.robot):
            return
        other = self._others.pop(header.sender, None)
        if other is None or (other.nonce, other.mark) != (header.nonce, mark):
            other = _ForeignRobot(header.nonce, mark, now_ns, now_ns, now_ns)
        self._others[header.sender] = other
        if len(self._others) > OTHERS_MAX:
            del self._others[next(iter(self._others))]
        other.heard_ns = now_ns
        if now_ns < max(other.due_ns, self._next_ns):
            return
        self._next_ns = now_ns + GAP_NS
        other.due_ns = now_ns + other.repeat_ns
        other.repeat_ns = min(other.repeat_ns * 5 // 4, REPEAT_NS_MAX)
        news = GenerationNews(header.nonce, kept.generation, member)
        self._core.sender.send_to_other_generation(
            self._channel, header.sender, _NEWS.encode_batch((news,))
        )

    # -- receiving ---------------------------------------------------------------------------------

    def _authentic_news(self, frame: FrameArrived) -> GenerationNews | None:
        """Return the news of a frame, if it is authentic and replaces this robot's generation."""
        core = self._core
        header = frame.header
        if header.to != self._config.robot or len(frame.batch) > self._config.frame_bytes_max:
            return None
        if header.sender not in (*self._config.robots, *core.raft.membership.robots):
            return None
        try:
            news = next(iter(_NEWS.decode_batch(frame.batch)), None)
        except MalformedError:
            return None
        if not isinstance(news, GenerationNews) or news.nonce != core.boot.nonce:
            return None
        if self._is_replaced_by(news.generation) and self._proven(
            header, frame.batch, frame.signature
        ):
            return news
        return None

    def _is_replaced_by(self, new: Generation) -> bool:
        own = self._record.generation
        status = self._record.status
        if status is GenerationStatus.JOINING and new.number == own.number:
            return True
        unused = not own.number and not self._core.raft.last_index
        return new.number > own.number and (new.origin == own.origin or unused)

    def _on_generation_news(
        self, sender: str, news: GenerationNews, now_ns: int, outputs: list[Output]
    ) -> bool:
        new = news.generation
        kept = self._record
        status = self._status_in(new)
        # A fenced robot cannot know whether the generation still exists.
        if status is not GenerationStatus.FENCED and not news.member:
            return False
        self._announced[sender] = new, now_ns
        witnesses = sum(generation == new for generation, _ in self._announced.values())
        if witnesses <= self._liars and new.number != kept.generation.number:
            return False
        self._core.storage.write_records((GenerationRecord(new, status).record(),))
        if status is not GenerationStatus.FENCED:
            outputs.append(Notice(f'this robot joins generation {new.number} of the swarm'))
        outputs.append(RestartRequired(self._core.boot.incarnation, ''))
        return True

    def _status_in(self, new: Generation) -> GenerationStatus:
        """Return this robot's status in a generation that replaces its own."""
        raft = self._core.raft
        kept = self._record
        robot = self._config.robot
        if kept.status is not GenerationStatus.MEMBER:
            is_joining = kept.status is GenerationStatus.JOINING
            return GenerationStatus.MEMBER if is_joining else GenerationStatus.FENCED
        voters = (*raft.membership.voters, *raft.membership.outgoing)
        follows = not raft.last_index or (
            new.previous == kept.generation.number
            and (robot in new.survivors or robot not in voters)
            and (raft.last_term, raft.last_index) <= (new.last_term, new.last_index)
            and raft.commit_index <= new.last_index
        )
        return GenerationStatus.FOLLOWING if follows else GenerationStatus.FENCED

    # -- findings ----------------------------------------------------------------------------------

    @property
    def fenced_finding(self) -> Finding | None:
        """Return why this robot serves nothing, or None if it is a member."""
        number = self._record.generation.number
        robot = self._config.robot
        if self._record.status is GenerationStatus.FENCED:
            return FENCED.finding(
                f'the swarm was recovered without {robot} (generation {number}), so its data is '
                'outdated and it serves nothing',
                f'stop it, run {join_command(robot, number)} on it, which keeps its old files, '
                'and start it again',
                Severity.ERROR,
            )
        if self._record.status is GenerationStatus.JOINING:
            return FENCED.finding(
                f'{robot} waits to join generation {number}, and has heard no robot of it',
                'start a robot of that generation, or check the number',
                Severity.ERROR,
            )
        return None

    def status(self) -> dict[str, Any]:
        """Return the findings."""
        if (apart := self.fenced_finding) is not None:
            return {'findings': (apart,)}
        since_ns = self._core.sender.now_ns - REPORT_NS
        own = self._record.generation.number
        findings = [
            OTHER_GENERATION.finding(
                f'{robot} runs in generation {other.mark} of this swarm and is ignored by '
                f'generation {own}: one side was restored',
                f'stop it; to keep it, run {join_command(robot, own)} on it',
                robots=(robot,),
            )
            for robot, other in sorted(self._others.items())
            if other.mark != FENCED_MARK and other.first_ns <= since_ns <= other.heard_ns
        ]
        findings += [
            RECOVERY_UNCONFIRMED.finding(
                f'{robot} reports a recovery of the swarm (generation {new.number}), but this '
                f'swarm needs confirmation from {self._liars + 1} robots',
                f'if it is true, stop this robot and run '
                f'{join_command(self._config.robot, new.number)} on it',
            )
            for robot, (new, at_ns) in sorted(self._announced.items())
            if at_ns >= since_ns
        ]
        return {'findings': tuple(findings)}
