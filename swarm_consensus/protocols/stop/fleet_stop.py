"""
The stops that hold at one robot, and why it may or may not move.

A robot may move if no stop holds here, and if it can know that: a majority has told it of their
stops since it booted, and since it last heard no majority for longer than `silence_ticks`. What
the log has released is no stop any more, whoever repeats it.

A robot that has said that it is at rest stays so for `grace_ticks`, even if a release comes at
once: until then somebody may read its answer.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Annotated

from swarm_consensus.protocols.bounds import Bounds
from swarm_consensus.protocols.stop.messages import (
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
from swarm_consensus.protocols.stop.survey import Survey
from swarm_consensus.protocols.values import value

_NEVER = 1 << 62
# Before every stop.
_NONE: Order = (-1, -1)
_NO_MAJORITY = 'no majority of the swarm has said yet whether a stop holds'


@value
class StopConfig:
    """
    Settings of one robot, in ticks.

    :param valid_ticks: how long after a question an answer to it counts.
    :param grace_ticks: how long a robot stays at rest after it has said that it is. Longer than
        `valid_ticks` by as much as the clocks of two robots may differ in speed.
    :param ask_ticks: time between two questions while somebody waits.
    :param repeat_ticks_max: time between two repetitions of a stop, once it has been said often.
    :param listen_ticks: how long a robot that may go on alone listens for stops after its boot.
    :param gate_ticks: how long a report of the velocity gate counts.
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
    The stops as one robot knows them.

    :param kept: those that its disk gave back.
    :param busy: returns whether something may be moving that the gate does not see, such as an arm.
    :ivar hold: counts how often the robot was told to stop in this boot; whoever says that it is at
        rest names it, so nothing said earlier is taken for an answer.
    :ivar unkept: the stops are not on the disk as they are here.
    :ivar asking: somebody waits for the motion of all robots.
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
        # What an earlier boot said may still be read.
        self._rest_until = config.grace_ticks
        self._speak = bool(self._stops)
        self._repeat_ticks = 1
        self._repeat_at = 0
        self._ask_at = 0
        # What the gate says: of which hold, whether the robot is at rest, and when.
        self._gate_at = -_NEVER
        self._gate: tuple[int, Motion] = (0, Motion.UNKNOWN)
        # None: no gate has run that reports its own holds.
        self._gate_fault: str | None = None
        self._button_awaited = False
        self._silence = 0
        self._informed = False
        self._step_waits = False
        self._was_released = False
        self._inform_from = 1
        self._shared = False
        self._voters: Collection[str] = ()
        # Stops that a person has released at this robot alone; None: nobody has.
        self._alone: dict[str, Order] | None = None
        self.hold = 1
        self._was_held = True

    # -- what holds -------------------------------------------------------------------------------

    @property
    def stops(self) -> tuple[Stop, ...]:
        """Return the stops in force, in the order of the robots."""
        return tuple(sorted(self._stops.values(), key=lambda stop: stop.robot))

    @property
    def alone(self) -> bool:
        """Return whether a person has released this robot alone."""
        return self._alone is not None

    @property
    def bound(self) -> bool:
        """Return whether a stop holds that was not released here."""
        alone = self._alone
        if alone is None:
            return bool(self._stops)
        return any(alone.get(s.robot, _NONE) < s.order for s in self._stops.values())

    @property
    def _fault(self) -> str:
        """Return why the gate or the button holds this robot; '': neither does."""
        if self._button_awaited:
            return f'{HELD} until stop_button publishes'
        if self._gate_fault is not None and self._now >= self._gate_missing_at:
            return f'{HELD} because velocity_gate no longer reports'
        return f'{HELD} by velocity_gate: {self._gate_fault}' if self._gate_fault else ''

    @property
    def _gate_missing_at(self) -> int:
        return self._gate_at + self._config.listen_ticks + 1

    def hold_of(self, robot: str) -> str:
        """Return why a robot is held, apart from stops, as last reported; '': it is not."""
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
        """Return how this robot moves."""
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

        :param ask: a robot without a gate first asks a majority for stops, once in each boot.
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
        Return how another robot moves; None: that is not known.

        :param since: number of the first question whose answer counts.
        """
        return self.survey.motion(robot, since, self._now)

    @property
    def reason(self) -> str:
        """Return why the robot must not move, in words."""
        if self.bound:
            return f'stopped: {", ".join(stop.name for stop in self.stops)}'
        if self._fault:
            return self._fault
        if not (self._informed or self.alone):
            return _NO_MAJORITY
        return 'released; the robot may move in a moment'

    @property
    def quiet(self) -> bool:
        """Return whether nothing depends on the time or on what the others do."""
        active = self._stops or self.unkept or self.asking or self.alone or self.gated
        return not (active or self._gate_fault is not None or self._needs_informants)

    @property
    def talks(self) -> bool:
        """Return whether there is something to say that does not wait for the next tick."""
        survey = self.survey
        return self._speak or survey.must_answer or survey.has_new_questions

    @property
    def gated(self) -> bool:
        """Return whether a velocity gate reports."""
        return self._now - self._gate_at <= self._config.gate_ticks

    def _look(self) -> None:
        """Count the holds; after everything that may begin or end one."""
        held = self.held
        if held and not self._was_held:
            self.hold += 1
        self._was_held = held

    # -- people and the log -----------------------------------------------------------------------

    def stop(self) -> Stop:
        """Stop all robots, as somebody here wants it."""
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
        Let this robot go, as somebody here wants it, until it hears a majority again.

        :param stops: that end; later ones hold.
        """
        alone = dict(self._alone or {})
        for stop in stops:
            alone[stop.robot] = max(stop.order, alone.get(stop.robot, _NONE))
        self._alone = alone
        self._look()

    def end(self, ended: Mapping[str, Order]) -> tuple[Stop, ...]:
        """
        Take over what the log has released.

        :param ended: the last stop of each robot that was released; earlier ones are too.
        :returns: those that held here until now.
        """
        self._ended = ended
        gone = tuple(s for s in self.stops if s.order <= ended.get(s.robot, _NONE))
        for stop in gone:
            del self._stops[stop.robot]
            self.unkept = self._was_released = True
        self._look()
        return gone

    def await_button(self, awaited: bool) -> None:
        """Hold this robot while the state of its stop button is unknown."""
        self._button_awaited = awaited
        self._look()

    def gate(self, hold: int, motion: Motion, silence_ticks: int, fault: str | None = None) -> None:
        """
        Note what the velocity gate of this robot says.

        :param hold: that it obeys; 0: it has heard of none.
        :param silence_ticks: how long the robot may move without a majority; 0: for ever.
        :param fault: why it holds the robot by itself; '': it does not; None: it does not say.
        """
        if self._now - self._gate_at > self._config.listen_ticks:
            # Nobody has kept account of the majority.
            self._forget()
        self._gate_at = self._now
        self._gate = hold, motion
        self._gate_fault = fault
        self._silence = silence_ticks
        self._look()

    # -- time -------------------------------------------------------------------------------------

    def pass_time(self, ticks: int) -> None:
        """Let ticks pass."""
        self._now += ticks

    def look_at_majority(self, silence: int, shared: bool, voters: Collection[str]) -> None:
        """
        Note what is known of the others; at each tick unless `quiet`.

        :param silence: ticks since a majority was heard.
        :param shared: all robots know what a stop is, so others answer.
        :param voters: a majority of them knows all stops that this robot has to know.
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
        """Look whether a majority has told this robot of its stops."""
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
        """Return after how many ticks, at least 1, something is due by time alone."""
        if self.unkept or self._speak or self.survey.has_new_reports:
            return 1
        due, gated = _NEVER, self.gated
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

    # -- the others -------------------------------------------------------------------------------

    def receive(self, news: StopNews | HoldNews, members: Collection[str]) -> None:
        """
        Take in what another robot says.

        :param members: robots whose questions and reports count.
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

    def look_around(self) -> None:
        """Say again what holds: a robot is there that was away."""
        self._speak = self._speak or bool(self._stops)

    def ask(self) -> int:
        """Ask how all robots move; returns the number of the question."""
        self._ask_at = self._now + self._config.ask_ticks
        return self.survey.ask(self._now)

    def take_news(self, ticked: bool) -> StopNews | None:
        """
        Return what to say to all robots now.

        :param ticked: time has passed since the last call; what others reported is passed on then.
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
        """Add the reasons of the held robots to the result of `take_news`, if there are any."""
        holds = tuple(
            HoldReport(each.robot, reason)
            for each in news.reports
            if (reason := self.hold_of(each.robot))
        )
        return HoldNews(news, holds) if holds else news
