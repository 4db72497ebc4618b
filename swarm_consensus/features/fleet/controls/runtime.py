"""The controls in a robot's loop: proposes the changes, and answers with the listing."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TypeGuard
import zlib

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.log.state.replicated import Applied
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature, ticks_until
from swarm_consensus.core.loop.values.answers import local_status
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.features.fleet.controls import messages
from swarm_consensus.features.fleet.controls.activity import FleetActivities
from swarm_consensus.features.fleet.controls.alarm import BuildingAlarm
from swarm_consensus.features.fleet.controls.estimates import TaskEstimates
from swarm_consensus.features.fleet.controls.finding_kinds import ALARM_PENDING
from swarm_consensus.features.fleet.controls.findings import ControlFindings
from swarm_consensus.features.fleet.controls.listing import (
    AwaitedSignals,
    FleetListing,
    RobotSummary,
    TaskOutlook,
)
from swarm_consensus.features.fleet.controls.refusals import change_refusal
from swarm_consensus.features.fleet.controls.votes import kept_votes_warning
from swarm_consensus.features.fleet.missions.protocol.state import with_missions
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    ConfirmStep,
    ControlResult,
    DropLocation,
    OrderRobot,
    ParkAll,
    RobotAction,
    SetLocation,
)
from swarm_consensus.features.fleet.tasks.protocol.directive import ParkingState
from swarm_consensus.features.fleet.tasks.protocol.explanations import UNKNOWN
from swarm_consensus.features.fleet.tasks.protocol.operations import TaskResultStatus
from swarm_consensus.features.fleet.tasks.runtime.commands import CONTROLS
from swarm_consensus.features.fleet.tasks.runtime.explain import (
    carrier_absence,
    confirmation_refusal,
)
from swarm_consensus.features.fleet.tasks.runtime.locations import locations_of
from swarm_consensus.features.keyvalue.protocol.operations import Event

# The period of this robot's activity, and of the attempts to commit an alarm.
CHECK_NS = SECOND
# Without a `false` in between, a `true` of the button is a new press only after this pause.
PRESS_NS = 5 * SECOND

CHANGE = replace(
    CONTROLS,
    reasons={
        **CONTROLS.reasons,
        TaskResultStatus.INVALID: 'the order or the location is invalid',
        TaskResultStatus.FULL: 'there are too many orders or locations',
    },
)


class ControlFeature(Feature):
    """Runtime feature for the controls."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._state = with_missions(core.state)
        self._robot = core.config.robot
        self._estimates = TaskEstimates(core)
        self._findings = ControlFindings(core)
        self._parking = core.shared(ParkingState)
        self._out_of_service_order = replace(CHANGE, response=self._respond_about_votes)
        self._release = replace(CHANGE, response=self._respond_about_alarms)
        self._alarm = BuildingAlarm(core)
        # The warning for the last request to release the fleet.
        self._release_warning = ''
        # What the node has last received.
        self._locations: tuple[Location, ...] | None = None
        self._activity: messages.OwnActivity | None = None
        self._check_due_ns = 0
        # When the button was last reported as pressed; None if it is released.
        self._pressed_ns: int | None = None
        # The outputs of proposals that have ended since the last step.
        self._ended: list[Output] = []

    def handle(self, request: messages.ControlInput, now_ns: int, outputs: list[Output]) -> None:
        """Take a request, or the message of a topic."""
        if isinstance(request, messages.ControlRequest):
            refusal = change_refusal(self._core, request)
            kind = self._out_of_service_order if _ends_service(request.operation) else CHANGE
            if _is_release(request.operation):
                kind = self._release
                self._note_release(request, now_ns)
            if self._removes_added_location(request.operation):
                request = replace(request, operation=DropLocation(request.operation.name))
            self._core.proposals.request(kind, request, now_ns, outputs, refusal)
        elif isinstance(request, messages.FleetListRequest):
            outputs.append(
                messages.FleetListResponse(request.key, self.listing(now_ns), self._parking.pose)
            )
        elif isinstance(request, messages.ConfirmButton):
            self._on_button(request.pressed, now_ns, outputs)
        elif isinstance(request, messages.ParkAlarmEnded):
            self._alarm.on_false()
        elif self._alarm.on_true(now_ns):
            self._check_due_ns = now_ns

    def _removes_added_location(self, operation: object) -> TypeGuard[SetLocation]:
        if not isinstance(operation, SetLocation) or operation.place is not None:
            return False
        of_file = self._core.config.of(SiteSettings).named()
        return all(each.name != operation.name for each in of_file)

    def _note_release(self, request: messages.ControlRequest, now_ns: int) -> None:
        self._release_warning = self._alarm.release_warning(now_ns)
        if not (request.request_id and self._state.is_duplicate(request.request_id)):
            self._alarm.on_release_requested(now_ns)

    def _respond_about_alarms(
        self, key: int, status: Status, reason: str, outcome: ControlResult | None
    ) -> Output:
        if status is Status.DECIDED:
            self._alarm.on_released()
            reason = self._release_warning
        return CHANGE.response(key, status, reason, outcome)

    def _respond_about_votes(
        self, key: int, status: Status, reason: str, outcome: ControlResult | None
    ) -> Output:
        if status is Status.DECIDED:
            reason = kept_votes_warning(self._core, set(self.robots_out_of_service()))
        return CHANGE.response(key, status, reason, outcome)

    def robots_out_of_service(self) -> Iterable[str]:
        """Return the robots whose order keeps them out of service."""
        controls = self._state.controls
        return filter(controls.is_out_of_service, controls.orders)

    def on_applied(self, applied: Applied, now_ns: int, outputs: list[Output]) -> None:
        """Time the deliveries."""
        for record in applied.records:
            self._estimates.observe(record)

    def on_commits_applied(self, changed: Sequence[Event], outputs: list[Output]) -> None:
        """Collect the inquiries about missed alarms."""
        self._alarm.note_inquiries(changed)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Output changed locations and activity, and retry the "park all" of an alarm."""
        outputs += self._ended
        self._ended.clear()
        self._alarm.answer_inquiries(now_ns)
        if (locations := locations_of(self._core)) is not self._locations:
            self._locations = locations
            outputs.append(messages.LocationsChanged(locations))
        if now_ns < self._check_due_ns:
            return
        self._check_due_ns = now_ns + CHECK_NS
        if not self._core.log_writer.paused_by_full_disk and self._alarm.step(now_ns):
            alarm = ParkAll(True, f'the topic park_all of {self._robot}')
            self._core.proposals.propose(CHANGE, alarm, self._on_alarm_ended)
        reachable = [self._robot] if self._core.raft.has_quorum else []
        own = FleetActivities(self._core, reachable).summary(self._robot)
        controls = self._state.controls
        activity = messages.OwnActivity(
            own.activity, tuple(sorted(filter(controls.may_be_off, controls.orders)))
        )
        if activity != self._activity:
            self._activity = activity
            outputs.append(activity)

    def ticks_until_due(self, now_ns: int) -> int:
        """Wake up only for an alarm; the robot's status is frequent enough for the rest."""
        has_work = self._alarm.is_pending or self._alarm.has_keys
        return ticks_until(
            self._check_due_ns if has_work else None, now_ns, self._core.config.tick_ns
        )

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield the findings about orders and confirmations."""
        controls = self._state.controls
        robots = self._summaries(now_ns) if controls.parked or controls.orders else ()
        yield from self._findings.orders(robots, now_ns)
        yield from self._findings.confirmations()
        if self._alarm.is_pending and not self._core.raft.has_quorum:
            text = 'the topic park_all was true, but no robot parks: no quorum'
            yield ALARM_PENDING.finding(text, 'move the robots by hand', Severity.ERROR)

    def listing(self, now_ns: int, *, with_tasks: bool = True) -> FleetListing:
        """Return the fleet according to this robot. The tasks cost searches for paths."""
        core = self._core
        if reason := core.log_members.unavailable_reason:
            return FleetListing(Status.REFUSED, reason)
        status, reason = local_status(core.raft.has_quorum)
        parked = self._state.controls.parked
        registry = core.arguments.get('missions')
        return FleetListing(
            status=status,
            reason=reason,
            parked=parked is not None,
            parked_why=parked.why if parked else '',
            robots=self._summaries(now_ns),
            tasks=tuple(self._outlooks(now_ns)) if with_tasks else (),
            missions=tuple(self._signals()),
            mission_names=tuple(sorted(registry.missions)) if registry else (),
            parking_locations=tuple(each.name for each in locations_of(core) if each.parking),
            locations_digest=zlib.crc32(repr(locations_of(core)).encode()),
        )

    def _reachable(self, now_ns: int) -> set[str]:
        core = self._core
        return {self._robot, *core.members.alive(now_ns)} if core.raft.has_quorum else set()

    def _summaries(self, now_ns: int) -> tuple[RobotSummary, ...]:
        """Return the members that work, drive or have an order. The others may be fixed cameras."""
        state = self._state
        activities = FleetActivities(self._core, self._reachable(now_ns))
        mobile = {*state.roster.rows, *state.controls.orders, *state.of(RouteTable).view.routes}
        robots = sorted(mobile.intersection(self._core.log_members.robots))
        return tuple(map(activities.summary, robots))

    def _outlooks(self, now_ns: int) -> Iterator[TaskOutlook]:
        book = self._state.tasks
        if not self._core.interlock.paused:
            for name, time_s in self._estimates.seconds(self._reachable(now_ns)).items():
                yield TaskOutlook(name, round(time_s, 1))
        for name in book.carried_tasks():
            if not book.live[name].holders:
                awaits = self._state.controls.awaits_confirmation(book, name)
                # A confirmation is refused while the robot is away.
                may_confirm = awaits and not carrier_absence(self._core, name)
                step = book.step_of(name) if may_confirm else ''
                yield TaskOutlook(name, UNKNOWN, step, unresolved=True)

    def _signals(self) -> Iterator[AwaitedSignals]:
        state = self._state
        for row in state.missions.running.values() if state.missions_used else ():
            signals = state.controls.signals(row.mission, row.begun)
            if signals.awaited or signals.handled:
                yield AwaitedSignals(row.mission, signals.awaited, signals.handled)

    def _on_alarm_ended(self, outcome: object) -> None:
        if self._alarm.is_pending and _is_done(outcome):
            self._alarm.on_parked()
            self._ended.append(messages.TopicChange('park_all'))

    def _on_button(self, pressed: bool, now_ns: int, outputs: list[Output]) -> None:
        # A button that is stuck must not confirm every step.
        is_held = self._pressed_ns is not None and now_ns - self._pressed_ns < PRESS_NS
        self._pressed_ns = now_ns if pressed else None
        if is_held or not pressed:
            return
        book = self._state.tasks
        task = book.loads.get(self._robot, '')
        if not self._state.controls.awaits_confirmation(book, task):
            outputs.append(Notice('confirm_button is ignored: no step waits for it', warning=True))
            return
        if refusal := confirmation_refusal(self._core, task):
            outputs.append(Notice(f'confirm_button is ignored: {refusal}', warning=True))
            return

        def ended(outcome: object) -> None:
            if _is_done(outcome):
                self._ended.append(messages.TopicChange('confirm_button', task))
            else:
                text = f"the confirmation of '{task}' may be lost; press the button again"
                self._ended.append(Notice(text, warning=True))

        self._core.proposals.propose(CONTROLS, ConfirmStep(task, book.step_of(task)), ended)


def _ends_service(operation: object) -> bool:
    ending = (RobotAction.OUT_OF_SERVICE, RobotAction.GO_TO)
    return isinstance(operation, OrderRobot) and operation.action in ending


def _is_release(operation: object) -> bool:
    return isinstance(operation, ParkAll) and not operation.parked


def _is_done(outcome: object) -> bool:
    return isinstance(outcome, ControlResult) and outcome.status is TaskResultStatus.DONE
