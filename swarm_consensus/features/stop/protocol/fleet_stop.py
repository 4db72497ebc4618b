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
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.stop.protocol.messages import (
    HELD,
    REASON_MAX,
    STOPS_MAX,
    HoldNews,
    HoldReport,
    Motion,
    Order,
    Stop,
    StopNews,
)
from swarm_consensus.features.stop.protocol.survey import Survey

_NEVER = 1 << 62
# Sorts before every stop.
_NONE: Order = (-1, -1)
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
    """

    robot: str
    incarnation: int
    valid_ticks: Annotated[int, Bounds(minimum=1)] = 50
    grace_ticks: Annotated[int, Bounds(minimum=1)] = 75
    ask_ticks: Annotated[int, Bounds(minimum=1)] = 10
    repeat_ticks_max: Annotated[int, Bounds(minimum=1)] = 50
    listen_ticks: Annotated[int, Bounds(minimum=1)] = 150
    gate_ticks: Annotated[int, Bounds(minimum=1)] = 25


class FleetStop:
    """
    One robot's view of the fleet stops.

    :param kept: stops restored from disk.
    :param busy: returns whether a part that the gate does not monitor, such as an arm, may be
        moving.
    :ivar hold: number of holds in this boot; at-rest reports include it, so stale reports can be
        ignored.
    :ivar unkept: whether the stops have changes that are not yet persisted.
    :ivar asking: whether a caller is waiting for the motion state of all robots.
    """

    def __init__(
        self, config: StopConfig, kept: Iterable[Stop] = (), busy: Callable[[], bool] = bool
    ) -> None:
        self._busy = busy
        self._config = config
        self._stops = {stop.robot: stop for stop in kept}
        self._ended: Mapping[str, Order] = {}
        self.survey = Survey(config.robot, config.incarnation, config.valid_ticks)
        self.unkept = False
        self.asking = False
        self._now = 0
        # Peers may still rely on a report from the previous boot.
        self._rest_until = config.grace_ticks
        self._speak = bool(self._stops)
        self._repeat_ticks = 1
        self._repeat_at = 0
        self._ask_at = 0
        # Latest gate report: its time, hold number and motion state.
        self._gate_at = -_NEVER
        self._gate: tuple[int, Motion] = (0, Motion.UNKNOWN)
        # None until a gate that reports its own faults has run.
        self._gate_fault: str | None = None
        self._button_awaited = False
        self._silence = 0
        self._informed = False
        self._step_waits = False
        self._was_released = False
        self._inform_from = 1
        self._shared = False
        self._voters: Collection[str] = ()
        # Stops that an operator released at this robot only; None without a local release.
        self._alone: dict[str, Order] | None = None
        self.hold = 1
        self._was_held = True

    # -- current state -----------------------------------------------------------------------------

    @property
    def stops(self) -> tuple[Stop, ...]:
        """Return the active stops, sorted by robot name."""
        return tuple(sorted(self._stops.values(), key=lambda stop: stop.robot))

    @property
    def alone(self) -> bool:
        """Return whether an operator has released only this robot."""
        return self._alone is not None

    @property
    def bound(self) -> bool:
        """Return whether an active stop has not been released locally."""
        alone = self._alone
        if alone is None:
            return bool(self._stops)
        return any(alone.get(s.robot, _NONE) < s.order for s in self._stops.values())

    @property
    def _fault(self) -> str:
        """Return why the gate or the button holds this robot, or '' if neither does."""
        if self._button_awaited:
            return f'{HELD} until stop_button publishes'
        if self._gate_fault is not None and self._now >= self._gate_missing_at:
            return f'{HELD} because velocity_gate no longer reports'
        return f'{HELD} by velocity_gate: {self._gate_fault}' if self._gate_fault else ''

    @property
    def _gate_missing_at(self) -> int:
        return self._gate_at + self._config.listen_ticks + 1

    def hold_of(self, robot: str) -> str:
        """Return the last reported reason, other than a stop, why a robot is held, or ''."""
        if robot != self._config.robot:
            return self.survey.holds.get(robot, '')
        cut_off = self._gate_fault is not None and not (self._informed or self.alone or self.bound)
        return self._fault[:REASON_MAX] or (f'{HELD} because {_NO_MAJORITY}' if cut_off else '')

    @property
    def held(self) -> bool:
        """Return whether the robot must not move."""
        if self.bound or self._fault or self._now < self._rest_until:
            return True
        return not (self._informed or self.alone)

    @property
    def motion(self) -> Motion:
        """Return the motion state of this robot."""
        if not self.bound:
            return Motion.RELEASED
        if self._busy():
            return Motion.STOPPING
        hold, motion = self._gate
        if not self.gated:
            return Motion.UNKNOWN
        if motion is Motion.AT_REST and (hold != self.hold or self.unkept and self._shared):
            return Motion.STOPPING
        return motion

    def permits_step(self, ask: bool) -> bool:
        """
        Return whether a mission step may start.

        :param ask: whether a robot without a gate must first query a majority for stops, once per
            boot.
        """
        self._step_waits = ask
        if self.gated or self._stops or self._was_released or self._fault:
            return not self.held
        return self._informed or not ask

    @property
    def _needs_informants(self) -> bool:
        return not self._informed and (self._step_waits or self.gated)

    def motion_of(self, robot: str, since: int) -> Motion | None:
        """
        Return the motion state of another robot, or None if it is unknown.

        :param since: lowest question number whose answer is accepted.
        """
        return self.survey.motion(robot, since, self._now)

    @property
    def reason(self) -> str:
        """Return a human-readable reason why the robot must not move."""
        if self.bound:
            return f'stopped: {", ".join(stop.name for stop in self.stops)}'
        if self._fault:
            return self._fault
        if not (self._informed or self.alone):
            return _NO_MAJORITY
        return 'released; the robot may move in a moment'

    @property
    def quiet(self) -> bool:
        """Return whether the state is independent of time and of other robots."""
        active = self._stops or self.unkept or self.asking or self.alone or self.gated
        return not (active or self._gate_fault is not None or self._needs_informants)

    @property
    def talks(self) -> bool:
        """Return whether a message must be sent before the next tick."""
        survey = self.survey
        return self._speak or survey.must_answer or survey.has_new_questions

    @property
    def gated(self) -> bool:
        """Return whether a velocity gate has reported recently."""
        return self._now - self._gate_at <= self._config.gate_ticks

    def _look(self) -> None:
        """Update the hold counter; call after any change that may start or end a hold."""
        held = self.held
        if held and not self._was_held:
            self.hold += 1
        self._was_held = held

    # -- operator requests and the log -------------------------------------------------------------

    def stop(self) -> Stop:
        """Stop all robots on a local request."""
        robot = self._config.robot
        known = self._stops.get(robot)
        before = [(self._config.incarnation, 0), self._ended.get(robot, _NONE)]
        if known is not None:
            before.append(known.order)
        incarnation, number = max(before)
        stop = Stop(robot, incarnation, number + 1)
        self._learn(stop)
        self._look()
        return stop

    def release_alone(self, stops: Iterable[Stop]) -> None:
        """
        Release only this robot, on a local request, until a majority is reachable again.

        :param stops: stops to release; later stops still apply.
        """
        alone = dict(self._alone or {})
        for stop in stops:
            alone[stop.robot] = max(stop.order, alone.get(stop.robot, _NONE))
        self._alone = alone
        self._look()

    def end(self, ended: Mapping[str, Order]) -> tuple[Stop, ...]:
        """
        Apply the releases committed in the log.

        :param ended: last released stop of each robot; its earlier stops are also released.
        :returns: the released stops that were active on this robot.
        """
        self._ended = ended
        gone = tuple(s for s in self.stops if s.order <= ended.get(s.robot, _NONE))
        for stop in gone:
            del self._stops[stop.robot]
            self.unkept = True
            self._was_released = True
        self._look()
        return gone

    def await_button(self, awaited: bool) -> None:
        """Hold this robot while the state of its stop button is unknown."""
        self._button_awaited = awaited
        self._look()

    def gate(self, hold: int, motion: Motion, silence_ticks: int, fault: str | None = None) -> None:
        """
        Record a report from this robot's velocity gate.

        :param hold: hold number that the gate is obeying; 0 if it has received none.
        :param silence_ticks: how long the robot may move without a majority; 0 for no limit.
        :param fault: why the gate itself holds the robot; '' if it does not; None if not reported.
        """
        if self._now - self._gate_at > self._config.listen_ticks:
            # Contact with the majority was not tracked while the gate was silent.
            self._forget()
        self._gate_at = self._now
        self._gate = hold, motion
        self._gate_fault = fault
        self._silence = silence_ticks
        self._look()

    # -- time -------------------------------------------------------------------------------------

    def pass_time(self, ticks: int) -> None:
        """Advance the clock by `ticks`."""
        self._now += ticks

    def look_at_majority(self, silence: int, shared: bool, voters: Collection[str]) -> None:
        """
        Update the contact with the majority; call on every tick unless `quiet`.

        :param silence: ticks since the last contact with a majority.
        :param shared: whether all robots support stops, so that peers answer.
        :param voters: the voters; any majority of them knows every stop that this robot must know.
        """
        self._shared = shared
        self._voters = voters
        near = silence <= self._config.gate_ticks
        if near and shared:
            self._alone = None
        if self._informed and 0 < self._silence < silence:
            self._forget()
        if not self._informed and self._now >= self._config.listen_ticks:
            self._informed = not self._silence or near and not shared
        self._count_informants()
        self._look()

    def _count_informants(self) -> None:
        """Check whether a majority has reported its stops to this robot."""
        if not self._informed:
            known = sum(
                robot == self._config.robot or self.survey.answered(robot) >= self._inform_from
                for robot in self._voters
            )
            self._informed = known > len(self._voters) // 2

    def _forget(self) -> None:
        self._informed = False
        self._inform_from = self.survey.number + 1

    def idle_ticks(self) -> int:
        """Return the number of ticks, at least 1, until the next timer is due."""
        if self.unkept or self._speak or self.survey.has_new_reports:
            return 1
        due = _NEVER
        gated = self.gated
        if self.asking or self._needs_informants:
            due = self._ask_at
        if self._stops:
            due = min(due, self._repeat_at)
        if gated:
            due = min(due, self._gate_at + self._config.gate_ticks + 1)
            if self._now < self._rest_until:
                due = min(due, self._rest_until)
        if self._gate_fault is not None and self._now < self._gate_missing_at:
            due = min(due, self._gate_missing_at)
        return max(1, due - self._now)

    # -- peers -------------------------------------------------------------------------------------

    def receive(self, news: StopNews | HoldNews, members: Collection[str]) -> None:
        """
        Process a message from another robot.

        :param members: robots whose questions and reports are accepted.
        """
        holds = {}
        if isinstance(news, HoldNews):
            holds = {each.robot: each.reason for each in news.holds}
            news = news.news
        for stop in news.stops:
            self._learn(stop)
        self.survey.hear(news.questions, news.reports, holds, members, self._now)
        if news.reports:
            self._count_informants()
        self._look()

    def _learn(self, stop: Stop) -> None:
        known = self._stops.get(stop.robot)
        if known is None and len(self._stops) >= STOPS_MAX:
            return
        if known is not None and stop.order <= known.order:
            return
        if stop.order <= self._ended.get(stop.robot, _NONE):
            return
        self._stops[stop.robot] = stop
        self.unkept = True
        self._speak = True
        self._repeat_ticks = 1

    def on_peer_reconnected(self) -> None:
        """Resend the active stops because a robot has reconnected."""
        self._speak = self._speak or bool(self._stops)

    def ask(self) -> int:
        """Poll all robots for their motion state and return the question number."""
        self._ask_at = self._now + self._config.ask_ticks
        return self.survey.ask(self._now)

    def take_news(self, ticked: bool) -> StopNews | None:
        """
        Return the message to broadcast now, if any.

        :param ticked: whether time has passed since the last call; if so, peer reports are relayed.
        """
        survey = self.survey
        if ticked:
            wants = self.asking or self._needs_informants
            if wants and self._now >= self._ask_at:
                self.ask()
            if self._stops and self._now >= self._repeat_at:
                self._speak = True
        answers = survey.must_answer
        if not self.talks and not (ticked and survey.has_new_reports):
            return None
        reports = survey.take_reports()
        if answers:
            motion = self.motion
            if motion is Motion.AT_REST:
                self._rest_until = self._now + self._config.grace_ticks
            reports = (survey.report(motion, self._now), *reports)
        self._speak = False
        self._repeat_at = self._now + self._repeat_ticks
        self._repeat_ticks = min(2 * self._repeat_ticks, self._config.repeat_ticks_max)
        return StopNews(self.stops, survey.take_questions()[:STOPS_MAX], reports[:STOPS_MAX])

    def with_holds(self, news: StopNews) -> StopNews | HoldNews:
        """Add the hold reasons, if any, to the result of `take_news`."""
        holds = tuple(
            HoldReport(each.robot, reason)
            for each in news.reports
            if (reason := self.hold_of(each.robot))
        )
        return HoldNews(news, holds) if holds else news
