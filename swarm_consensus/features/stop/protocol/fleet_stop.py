"""
Tracks the active stops at one robot and decides whether it may move.

A robot may move if it has no active stop and its information is current: a majority has reported
its stops since the robot booted, and since it last lost contact with a majority for more than
`silence_ticks`. A stop that the log has released is ignored if it is received again.

A robot that has reported being at rest stays at rest for `grace_ticks`, even after an immediate
release, because a peer may rely on the report until then.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from enum import Enum, auto
from typing import Annotated

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.stop.protocol.active_stops import ActiveStops
from swarm_consensus.features.stop.protocol.messages import (
    HELD,
    PERSON,
    REASON_MAX,
    STOPS_MAX,
    HoldNews,
    HoldReport,
    Motion,
    MotionQuery,
    Order,
    Series,
    Stop,
    StopNews,
)
from swarm_consensus.features.stop.protocol.survey import Survey

_NEVER = 1 << 62
_NO_MAJORITY = 'no majority of the swarm has said yet whether a stop holds'


@value
class StopConfig:
    """
    Fleet stop settings of one robot, in ticks.

    :param valid_ticks: how long an answer stays valid, measured from the question.
    :param grace_ticks: how long a robot stays at rest after reporting it. Exceeds `valid_ticks` by
        the maximum clock drift between two robots.
    :param ask_ticks: interval between questions while a caller is waiting.
    :param repeat_ticks_max: maximum interval between retransmissions of a stop.
    :param listen_ticks: how long a robot that may operate alone listens for stops after boot.
    :param gate_ticks: how long a velocity gate report stays valid.
    :param is_stationary: whether the operator has declared that this member cannot drive.
    """

    robot: str
    incarnation: int
    valid_ticks: Annotated[int, Bounds(minimum=1)] = 50
    grace_ticks: Annotated[int, Bounds(minimum=1)] = 75
    ask_ticks: Annotated[int, Bounds(minimum=1)] = 10
    repeat_ticks_max: Annotated[int, Bounds(minimum=1)] = 50
    listen_ticks: Annotated[int, Bounds(minimum=1)] = 150
    gate_ticks: Annotated[int, Bounds(minimum=1)] = 25
    is_stationary: bool = False


class HoldReason(Enum):
    """Why a robot must not move. If several reasons apply, the first one is reported."""

    STOP = auto()  # A stop is active, and was not released locally.
    BUTTON_UNKNOWN = auto()  # A periodic stop button has not published yet.
    GATE_SILENT = auto()  # The velocity gate has run, but no longer reports.
    GATE_FAULT = auto()  # The velocity gate has closed by its own decision.
    NO_MAJORITY = auto()  # There may be a stop that this robot has not received.
    GRACE_PERIOD = auto()  # A peer may still rely on a report that this robot is at rest.


_HOLD_TEXTS = {
    HoldReason.BUTTON_UNKNOWN: f'{HELD} until stop_button publishes',
    HoldReason.GATE_SILENT: f'{HELD} because velocity_gate no longer reports',
    HoldReason.NO_MAJORITY: _NO_MAJORITY,
    HoldReason.GRACE_PERIOD: 'released; the robot may move in a moment',
}


@value
class _GateReport:
    """The arguments of `FleetStop.on_gate_report`, and the tick of that call."""

    received_at: int
    hold_number: int
    motion: Motion
    silence_ticks: int
    fault: str | None


_NO_GATE = _GateReport(-_NEVER, hold_number=0, motion=Motion.UNKNOWN, silence_ticks=0, fault=None)


class FleetStop:
    """
    One robot's view of the fleet stops.

    :param saved: stops restored from disk.
    :param is_busy: returns whether a part that the gate does not monitor, such as an arm, may be
        moving.
    :ivar hold_number: counts the holds of this boot. The gate echoes it, which exposes a report
        about an earlier hold.
    :ivar is_polling: whether a caller is waiting for the motion state of all robots.
    :ivar may_poll: False while the questions for a caller must wait for their turn.
    :ivar poll_stretch: factor for the interval of those questions.
    """

    def __init__(
        self, config: StopConfig, saved: Iterable[Stop] = (), is_busy: Callable[[], bool] = bool
    ) -> None:
        self._is_busy = is_busy
        self._config = config
        self.active = ActiveStops(saved)
        self._survey = Survey(config.robot, config.incarnation, config.valid_ticks)
        self.is_polling = False
        self.may_poll = True
        self.poll_stretch = 1
        self._now = 0
        # Peers may still rely on a report from the previous boot.
        self._rest_until = config.grace_ticks
        self._must_broadcast = bool(self.active.by_series)
        self._repeat_ticks = Backoff(1, config.repeat_ticks_max)
        self._repeat_at = 0
        self._poll_at = 0
        self._gate = _NO_GATE
        self._is_button_unknown = False
        # Whether this robot knows every stop that it must know. Only the answers to question
        # `_first_valid_question` and later ones count for that.
        self._is_up_to_date = False
        self._first_valid_question = 1
        self._step_needs_majority = False
        self._voters: Collection[str] = ()
        self.hold_number = 1
        self._was_held = True

    # -- current state -----------------------------------------------------------------------------

    @property
    def stops(self) -> tuple[Stop, ...]:
        """Return the active stops, sorted by robot name."""
        return self.active.in_order

    @property
    def _gate_timeout_at(self) -> int:
        return self._gate.received_at + self._config.listen_ticks + 1

    @property
    def hold_reason(self) -> HoldReason | None:
        """Return why the robot must not move, or None if it may."""
        if self.active.is_stopped:
            return HoldReason.STOP
        if fault := self._local_fault:
            return fault
        if not self._is_up_to_date and self.active.local_release is None:
            return HoldReason.NO_MAJORITY
        if self._now < self._rest_until:
            return HoldReason.GRACE_PERIOD
        return None

    @property
    def _local_fault(self) -> HoldReason | None:
        """Return why the gate or the button holds this robot, also during a stop."""
        if self._is_button_unknown:
            return HoldReason.BUTTON_UNKNOWN
        if self._gate.fault is not None and self._now >= self._gate_timeout_at:
            return HoldReason.GATE_SILENT
        return HoldReason.GATE_FAULT if self._gate.fault else None

    def describe_hold(self, reason: HoldReason) -> str:
        """Return the text for a reason that applies now."""
        if reason is HoldReason.STOP:
            return f'stopped: {", ".join(stop.name for stop in self.stops)}'
        if reason is HoldReason.GATE_FAULT:
            return f'{HELD} by velocity_gate: {self._gate.fault}'
        return _HOLD_TEXTS[reason]

    def hold_text_of(self, robot: str) -> str:
        """Return the last reported reason, other than a stop, why a robot is held, or ''."""
        if robot != self._config.robot:
            return self._survey.holds.get(robot, '')
        if fault := self._local_fault:
            return self.describe_hold(fault)[:REASON_MAX]
        if self._gate.fault is not None and self.hold_reason is HoldReason.NO_MAJORITY:
            return f'{HELD} because {_NO_MAJORITY}'
        return ''

    @property
    def motion(self) -> Motion:
        """Return the motion state of this robot."""
        if not self.active.is_stopped:
            return Motion.RELEASED
        if self._is_busy():
            return Motion.STOPPING
        motion = self._base_motion
        # AT_REST promises rest until the release, and a reboot would lose an unsaved stop.
        awaits_disk = self.active.has_unsaved_changes
        return Motion.STOPPING if motion is Motion.AT_REST and awaits_disk else motion

    @property
    def _base_motion(self) -> Motion:
        """Return the motion state of the mobile base during the present hold."""
        gate = self._gate
        # A gate that has ever reported shows that there is a base, whatever was declared.
        if self._config.is_stationary and gate is _NO_GATE:
            return Motion.AT_REST
        if not self.has_live_gate:
            return Motion.UNKNOWN
        is_stale = gate.hold_number != self.hold_number
        return Motion.STOPPING if gate.motion is Motion.AT_REST and is_stale else gate.motion

    def may_start_mission_step(self, *, is_guest: bool = False) -> bool:
        """
        Return whether a mission step may start.

        A robot without a gate first queries a majority for stops, once per boot. A guest cannot.
        """
        self._step_needs_majority = not is_guest
        if (
            self.has_live_gate
            or self.active.by_series
            or self.active.has_seen_release
            or self._local_fault
        ):
            return self.hold_reason is None
        if self._config.is_stationary and self._now < self._rest_until:
            # It may have reported rest just before a reboot.
            return False
        return self._is_up_to_date or is_guest

    @property
    def _awaits_majority(self) -> bool:
        return not self._is_up_to_date and (self._step_needs_majority or self.has_live_gate)

    def motion_of(self, robot: str, since: int) -> Motion | None:
        """
        Return the motion state of another robot, or None if it is unknown.

        :param since: lowest question number whose answer is accepted.
        """
        return self._survey.motion_of(robot, since, self._now)

    @property
    def is_idle(self) -> bool:
        """Return whether the state is independent of time and of other robots."""
        active = self.active
        if active.by_series or active.has_unsaved_changes or active.local_release is not None:
            return False
        watches_gate = self.has_live_gate or self._gate.fault is not None
        return not (watches_gate or self.is_polling or self._awaits_majority)

    @property
    def has_urgent_news(self) -> bool:
        """Return whether a message must be sent before the next tick."""
        survey = self._survey
        return self._must_broadcast or survey.must_answer or survey.has_new_questions

    @property
    def has_live_gate(self) -> bool:
        """Return whether a velocity gate has reported recently."""
        return self._now - self._gate.received_at <= self._config.gate_ticks

    def _update_hold_number(self) -> None:
        """Update the hold counter; call after any change that may start or end a hold."""
        is_held = self.hold_reason is not None
        if is_held and not self._was_held:
            self.hold_number += 1
        self._was_held = is_held

    # -- operator requests and the log -------------------------------------------------------------

    def request_stop(self, owner: str = PERSON) -> Stop:
        """Stop all robots on a local request."""
        stop = self.active.next_stop(self._config.robot, self._config.incarnation, owner)
        self._add_stop(stop)
        self._update_hold_number()
        return stop

    def release_locally(self, stops: Iterable[Stop]) -> None:
        """
        Release only this robot, on a local request, until a majority is reachable again.

        :param stops: stops to release; later stops still apply.
        """
        self.active.release_locally(stops)
        self._update_hold_number()

    def apply_releases(self, ended: Mapping[Series, Order]) -> tuple[Stop, ...]:
        """
        Apply the releases committed in the log.

        :param ended: last released stop of each series; its earlier stops are also released.
        :returns: the released stops that were active on this robot.
        """
        released = self.active.remove_released(ended)
        self._update_hold_number()
        return released

    def set_button_awaited(self, awaited: bool) -> None:
        """Hold this robot while the state of its stop button is unknown."""
        self._is_button_unknown = awaited
        self._update_hold_number()

    def on_gate_report(
        self, hold_number: int, motion: Motion, silence_ticks: int, fault: str | None = None
    ) -> None:
        """
        Record a report from this robot's velocity gate.

        :param hold_number: hold number that the gate is obeying; 0 if it has received none.
        :param silence_ticks: how long the robot may move without a majority; 0 for no limit.
        :param fault: why the gate itself holds the robot; '' if it does not; None if not reported.
        """
        if self._now - self._gate.received_at > self._config.listen_ticks:
            # Contact with the majority was not tracked while the gate was silent.
            self._require_new_majority()
        self._gate = _GateReport(self._now, hold_number, motion, silence_ticks, fault)
        self._update_hold_number()

    # -- time -------------------------------------------------------------------------------------

    def pass_time(self, ticks: int) -> None:
        """Advance the clock by `ticks`."""
        self._now += ticks

    def update_majority_contact(
        self, silence_ticks: int, voters: Collection[str], *, is_guest: bool = False
    ) -> None:
        """
        Update the contact with the majority; call on every tick unless `is_idle`.

        :param silence_ticks: ticks since the last contact with a majority.
        :param voters: the voters; any majority of them knows every stop that this robot must know.
        :param is_guest: whether this robot is a guest, which gets neither answers nor releases.
        """
        self._voters = voters
        has_majority = silence_ticks <= self._config.gate_ticks
        if has_majority and not is_guest and self.active.local_release is not None:
            self.active.end_local_release()
        if self._is_up_to_date and 0 < self._gate.silence_ticks < silence_ticks:
            self._require_new_majority()
        if not self._is_up_to_date and self._now >= self._config.listen_ticks:
            may_drive_alone = not self._gate.silence_ticks
            self._is_up_to_date = may_drive_alone or (has_majority and is_guest)
        self._check_majority_answered()
        self._update_hold_number()

    def _check_majority_answered(self) -> None:
        """Check whether a majority has reported its stops to this robot."""
        if not self._is_up_to_date:
            known = sum(
                robot == self._config.robot
                or self._survey.last_answered_question(robot) >= self._first_valid_question
                for robot in self._voters
            )
            self._is_up_to_date = known > len(self._voters) // 2

    def _require_new_majority(self) -> None:
        self._is_up_to_date = False
        self._first_valid_question = self._survey.last_question + 1

    def ticks_until_due(self) -> int:
        """Return the number of ticks, at least 1, until the next timer is due."""
        if self.active.has_unsaved_changes or self._must_broadcast or self._survey.has_new_reports:
            return 1
        due = _NEVER
        has_live_gate = self.has_live_gate
        if self.is_polling or self._awaits_majority:
            due = self._poll_at
        if self.active.by_series:
            due = min(due, self._repeat_at)
        if has_live_gate:
            due = min(due, self._gate.received_at + self._config.gate_ticks + 1)
            if self._now < self._rest_until:
                due = min(due, self._rest_until)
        if self._gate.fault is not None and self._now < self._gate_timeout_at:
            due = min(due, self._gate_timeout_at)
        return max(1, due - self._now)

    # -- peers -------------------------------------------------------------------------------------

    def receive(self, news: StopNews | HoldNews, members: Collection[str]) -> None:
        """
        Process a message from another robot.

        :param members: robots whose questions and reports are accepted.
        """
        holds = {}
        if isinstance(news, HoldNews):
            holds = {hold.robot: hold.reason for hold in news.holds}
            news = news.news
        for stop in news.stops:
            self._add_stop(stop)
        self._survey.receive(news.questions, news.reports, holds, members, self._now)
        if news.reports:
            self._check_majority_answered()
        self._update_hold_number()

    def _add_stop(self, stop: Stop) -> None:
        if not self.active.add(stop):
            return
        self._must_broadcast = True
        self._repeat_ticks.reset()

    def resend_stops(self) -> None:
        """Send the active stops with the next message."""
        self._must_broadcast = self._must_broadcast or bool(self.active.by_series)

    def poll_motion(self) -> int:
        """Poll all robots, now or when `may_poll`, and return the question number."""
        if not self.may_poll:
            self._poll_at = self._now
            return self._survey.last_question + 1
        return self._ask(self.poll_stretch)

    def take_question_for_leader(self) -> MotionQuery | None:
        """Return the caller's next question if it is due; call it instead of polling all robots."""
        if self._now < self._poll_at:
            return None
        self._poll_at = self._now + self._config.ask_ticks * self.poll_stretch
        return self._survey.create_question(self._now)

    def receive_gathered(
        self, question: MotionQuery, delay_ticks: int, motions: Mapping[str, Motion]
    ) -> None:
        """Take the leader's answer to such a question."""
        self._survey.receive_gathered(question, delay_ticks, motions, self._now)

    def report_motion(self) -> Motion:
        """Return this robot's motion for a peer, and keep the promise of AT_REST."""
        motion = self.motion
        if motion is Motion.AT_REST:
            self._rest_until = self._now + self._config.grace_ticks
        return motion

    def _ask(self, stretch: int) -> int:
        self._poll_at = self._now + self._config.ask_ticks * stretch
        return self._survey.queue_question(self._now)

    def take_news(self, ticked: bool) -> StopNews | None:
        """
        Return the message to broadcast now, if any.

        :param ticked: whether time has passed since the last call; if so, peer reports are relayed.
        """
        survey = self._survey
        if ticked:
            polls = self.is_polling and self.may_poll
            if (polls or self._awaits_majority) and self._now >= self._poll_at:
                self._ask(self.poll_stretch if polls else 1)
            if self.active.by_series and self._now >= self._repeat_at:
                self._must_broadcast = True
        must_answer = survey.must_answer
        if not self.has_urgent_news and not (ticked and survey.has_new_reports):
            return None
        reports = survey.take_reports()
        if must_answer:
            reports = (survey.create_report(self.report_motion(), self._now), *reports)
        self._must_broadcast = False
        self._repeat_at = self._now + self._repeat_ticks.delay
        self._repeat_ticks.double()
        return StopNews(self.stops, survey.take_questions()[:STOPS_MAX], reports[:STOPS_MAX])

    def attach_hold_reasons(self, news: StopNews) -> StopNews | HoldNews:
        """Add the hold reasons, if any, to the result of `take_news`."""
        holds = tuple(
            HoldReport(report.robot, reason)
            for report in news.reports
            if (reason := self.hold_text_of(report.robot))
        )
        return HoldNews(news, holds) if holds else news
