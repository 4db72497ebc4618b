"""
Runs the missions for which this robot is the worker, and takes over unclaimed ones.

The worker, the history and the activities to start are all read from the replicated state after
each change. This robot only proposes changes, which take effect once they appear in the state. The
code is driven by the history alone, so two robots that both believe they are the worker propose the
same events, and only the one with the higher epoch succeeds.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
import hashlib
from itertools import count

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.log.state.replicated import Applied, Outcome
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature, ticks_until
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.radio.wire.errors import EncodeError
from swarm_consensus.features.fleet.missions.engine.errors import NonDeterminismError
from swarm_consensus.features.fleet.missions.engine.handles import ANY_STEP, TimerHandle
from swarm_consensus.features.fleet.missions.engine.interpreter import Interpreter
from swarm_consensus.features.fleet.missions.engine.registry import MissionCode, Registry
from swarm_consensus.features.fleet.missions.messages import (
    ActivityEnded,
    ActivityHeartbeat,
    ActivityKey,
    MissionInput,
    OrphanGoals,
)
from swarm_consensus.features.fleet.missions.protocol.activity_policy import (
    ANY_ROBOT,
    ROBOT_ACTIVITY,
)
from swarm_consensus.features.fleet.missions.protocol.bounds import (
    APPEND_EVENTS_MAX,
    MESSAGE_CHARACTERS_MAX,
)
from swarm_consensus.features.fleet.missions.protocol.events import (
    ActivityScheduled,
    MissionCommandEvent,
    MissionStatus,
    event_bytes,
)
from swarm_consensus.features.fleet.missions.protocol.operations import (
    PAUSE_MS,
    AppendCommands,
    ClaimMission,
    Halt,
    MissionResult,
    MissionResultStatus,
    Pause,
)
from swarm_consensus.features.fleet.missions.protocol.rows import ActivityState, MissionRow
from swarm_consensus.features.fleet.missions.protocol.state import with_missions
from swarm_consensus.features.fleet.missions.runtime.activities import ActivityHost
from swarm_consensus.features.fleet.missions.runtime.findings import MissionFindings
from swarm_consensus.features.fleet.missions.runtime.last_resort import LastResort
from swarm_consensus.features.fleet.missions.runtime.lease import MissionLease
from swarm_consensus.features.fleet.missions.runtime.requests import MISSIONS, MissionRequests
from swarm_consensus.features.fleet.missions.runtime.robots import MissionRobots
from swarm_consensus.features.fleet.missions.runtime.steps import StepReporter
from swarm_consensus.features.fleet.missions.runtime.trials import ReplayTrials
from swarm_consensus.features.fleet.missions.runtime.unclaimed import UnclaimedMissions
from swarm_consensus.features.fleet.missions.settings import MissionSettings
from swarm_consensus.features.fleet.missions.watches import MissionObserver
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    SIGNAL_CHARACTERS_MAX,
    SIGNALS_MAX,
    MissionSignals,
)
from swarm_consensus.features.fleet.tasks.runtime.commands import CONTROLS
from swarm_consensus.features.fleet.tasks.runtime.locations import locations_of
from swarm_consensus.features.fleet.tasks.runtime.robot_searches import RobotSearches

RENEW_NS = PAUSE_MS * MILLISECOND // 3

# Limits of one append to a mission, which must fit into a frame.
BATCH_EVENTS_MAX = 64
BATCH_BYTES_MAX = 24_000
# Maximum number of history events per step, so that a replay does not block the robot.
REPLAY_EVENTS_MAX = 2_000
RETRY_NS = SECOND // 5
# The least time between two descriptions of a mission's signals.
DESCRIBE_NS = SECOND // 2
# Delay between successive robots' attempts to claim free work.
TURN_NS = 300 * MILLISECOND
TURNS_MAX_NS = 2 * SECOND


# After these results, the state determines the next step.
_SEEN = (MissionResultStatus.DONE, MissionResultStatus.CONFLICT)


class MissionPauses:
    """
    A mission's worker pauses all of its steps; any other robot pauses those that it runs.

    :param interpreter: returns a mission's interpreter if this robot is its worker.
    """

    def __init__(self, core: Core, interpreter: Callable[[MissionRow], Interpreter | None]) -> None:
        self._core = core
        self._state = with_missions(core.state)
        self._harmless = core.config.of(MissionSettings).harmless_activities
        self._interpreter = interpreter
        # The pauses that were proposed, and when each is due again.
        self._due_ns: dict[Pause, int] = {}

    def reason(self, row: MissionRow) -> str:
        """Return the stop that pauses a mission, or '' if there is none."""
        stopped = self._core.interlock.paused
        return f'paused, {stopped}' if stopped and self._waits(row) else ''

    def step(self, now_ns: int) -> None:
        """Propose the pauses that are new or due; call it at each tick of a stop."""
        core = self._core
        before = self._due_ns
        self._due_ns = {}
        for row in with_missions(core.state).missions.running.values():
            numbers = sorted(
                with_missions(core.state).missions.timers.numbers(row.mission) & {*self._own(row)}
            )
            for first in range(0, len(numbers), APPEND_EVENTS_MAX):
                pause = Pause(row.mission, row.run, tuple(numbers[first:][:APPEND_EVENTS_MAX]))
                self._due_ns[pause] = before.get(pause, now_ns)
                if self._due_ns[pause] <= now_ns:
                    self._due_ns[pause] = now_ns + RENEW_NS
                    # If the proposal fails, the next renewal retries it.
                    core.proposals.propose(MISSIONS, pause, lambda outcome: None)

    def _own(self, row: MissionRow) -> Iterator[int]:
        """Yield the numbers of the activities and timers that this robot pauses."""
        robot = self._core.config.robot
        held = self._held(row)
        yield from (each for each in held if robot in (row.worker, row.activities[each].robot))
        interpreter = self._interpreter(row)
        if interpreter is not None and self._waits(row):
            for number, handle in interpreter.waiting.items():
                if isinstance(handle, TimerHandle) and handle.limits in (ANY_STEP, *held):
                    yield number

    def _held(self, row: MissionRow) -> list[int]:
        """Return the activities blocked by a stop, including searches for a robot."""
        return [
            number
            for number, activity in row.activities.items()
            if activity.scheduled.name not in self._harmless
            and not (activity.scheduled.name == ROBOT_ACTIVITY and activity.robot)
        ]

    def _waits(self, row: MissionRow) -> bool:
        children = map(self._state.missions.running.get, row.children.values())
        return bool(self._held(row)) or any(self._waits(each) for each in children if each)


class _Local:
    """A mission for which this robot is the worker."""

    __slots__ = ('code', 'describe_ns', 'epoch', 'interpreter', 'retry_ns', 'run', 'under_way')

    def __init__(self, row: MissionRow, code: MissionCode) -> None:
        self.code = code
        self.run = row.run
        self.epoch = row.epoch
        self.interpreter = code.interpreter(row.mission)
        self.under_way = False
        self.retry_ns = 0
        self.describe_ns = 0


class MissionFeature(Feature):
    """Runtime feature for missions; without mission code it only serves local requests."""

    rounds_max = 16

    def __init__(self, core: Core) -> None:
        config = core.config
        state = with_missions(core.state)
        proposals = core.proposals
        registry = core.arguments.get('missions') or Registry()
        self._robot = config.robot
        self._core = core
        self._state = state
        self._registry = registry
        self._observer = core.shared(MissionObserver)
        self._steps = StepReporter(core)
        self._lease = MissionLease(proposals, config.of(MissionSettings).mission_lease_ns)
        self._activities = ActivityHost(core, registry, self._lease)
        self._pauses = MissionPauses(core, self._interpreter)
        self._findings = MissionFindings(core)
        self._orphan_goals = 0
        core.interlock.on_change = self._activities.stop_changed
        core.interlock.busy = lambda: bool(self._orphan_goals or self._activities.moving())
        searches = core.shared(RobotSearches)
        self._searches = searches
        self._robots = MissionRobots(config.robot, searches, self._lease, proposals)
        self._requests = MissionRequests(
            config,
            state,
            proposals,
            registry,
            core.log_members,
            self._interpreter,
            self._pauses.reason,
        )
        self._observer.view = self._requests.view_of
        self._locals: dict[str, _Local] = {}
        self._trials = ReplayTrials(self._advance)
        # Missions to revisit even though they have not changed.
        self._unfinished: dict[str, None] = {}
        # Time since which each mission, or one of its activities, has been free to claim.
        self._free_ns: dict[str, int] = {}
        self._claiming: set[str] = set()
        self._has_code = bool(registry.missions or registry.activities)
        self._last_resort = LastResort(core)
        self._unclaimed = UnclaimedMissions(core)
        # Missions for which this robot is the worker or has work to do.
        self._mine: set[str] = set()
        self._replayed = 0
        self.dormant = not state.missions.used

    def on_boot(self) -> None:
        """Take over the restored missions."""
        self._steps.on_boot()

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield the findings about failed and stalled missions."""
        return self._findings.findings(now_ns)

    def ticks_until_due(self, now_ns: int) -> int:
        """Return 1 while work is pending, otherwise the ticks until the next lease renewal."""
        if (
            self._unfinished
            or self._activities.waits
            or self._robots.waits
            or self._free_ns
            or (self._core.interlock.paused and self._needs_lease)
            or self._state.missions.was_touched
        ):
            return 1
        due_ns = self._lease.due_ns if self._needs_lease else None
        return ticks_until(due_ns, now_ns, self._core.config.tick_ns)

    def _interpreter(self, row: MissionRow) -> Interpreter | None:
        """Return a mission's local interpreter if it has processed the whole history."""
        local = self._locals.get(row.mission)
        if local is None or local.run != row.run:
            return None
        interpreter = local.interpreter
        whole = interpreter.position >= len(row.history) and interpreter.problem is None
        return interpreter if whole else None

    # -- inputs ------------------------------------------------------------------------------------

    def handle(
        self, request: MissionInput | OrphanGoals, now_ns: int, outputs: list[Output]
    ) -> None:
        """Process an input from a local user or activity."""
        if isinstance(request, ActivityEnded):
            self._activities.ended(request)
        elif isinstance(request, OrphanGoals):
            self._orphan_goals = request.count
        elif isinstance(request, ActivityHeartbeat):
            self._activities.beat(request)
        else:
            self._requests.ask(request, self._lease.lease, now_ns, outputs)

    def needs_time(self) -> bool:
        """Return whether any mission has a pending timer."""
        return self._state.missions.timers.any

    def on_applied(self, applied: Applied, now_ns: int, outputs: list[Output]) -> None:
        """Leave the dormant state when the first mission appears."""
        self.dormant = not self._state.missions.used

    def on_snapshot_installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Handle the installation of a snapshot."""
        self.dormant = not self._state.missions.used
        self._observer.installed(outputs)
        self._steps.on_snapshot_installed()
        # Missions that ended or were forgotten in the meantime produce no other notification.
        known = (*self._locals, *self._free_ns, *sorted(self._mine), *self._trials.missions())
        for mission in dict.fromkeys(known):
            if mission not in self._state.missions.running:
                self._let_go(mission)

    # -- every step -------------------------------------------------------------------------------

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Run the due work."""
        missions = self._state.missions
        touched = missions.take_touched()
        if touched:
            self._observer.notify(touched, outputs)
            self._steps.report_steps(touched)
        if not (missions.running or touched or self._locals or self._activities.any):
            return
        if self._has_code:
            self._last_resort.withdraw(now_ns)
        if self._needs_lease:
            self._lease.hold(now_ns)
        looked_at = dict.fromkeys(touched)
        looked_at.update(self._unfinished)
        looked_at.update(dict.fromkeys(self._free_ns))
        self._unfinished.clear()
        self._replayed = 0
        for mission in looked_at:
            row = missions.running.get(mission)
            if row is None:
                self._let_go(mission)
                continue
            if self._unclaimed.review(row, now_ns):
                self._unfinished[mission] = None
            if self._has_code:
                self._review(row, now_ns, outputs)
            else:
                self._review_without_code(row, now_ns, outputs)
        self._activities.step(now_ns, outputs)
        self._robots.step(now_ns)
        self._note_mover()
        if ticked and self._core.interlock.paused:
            self._pauses.step(now_ns)
        if self._needs_lease and not self._lease.lease:
            self._lease.hold(now_ns)

    def _note_mover(self) -> None:
        searches = self._searches
        if moving := self._activities.moving():
            searches.mover = moving[-1].key.mission
        if searches.holder or searches.mover not in self._state.missions.running:
            searches.mover = ''

    @property
    def _needs_lease(self) -> bool:
        return bool(self._mine or self._activities.any or self._robots.needs_lease)

    def _review(self, row: MissionRow, now_ns: int, outputs: list[Output]) -> None:
        """Do this robot's part in a running mission: run its code, claim it, or run its steps."""
        self._end_old_leases(row)
        mission = row.mission
        lease = self._lease.lease
        is_worker = row.worker == self._robot and lease != 0 and row.lease == lease
        if is_worker and row.status is MissionStatus.RUNNING:
            self._work_on(row, now_ns, outputs)
        else:
            self._drop(mission)
        claimable = self._claimable_code(row)
        if claimable is not None or self._has_open_step(row):
            self._free_ns.setdefault(mission, now_ns)
        else:
            self._free_ns.pop(mission, None)
        if row.worker == self._robot or claimable is not None or self._activities.wanted(row):
            self._mine.add(mission)
        else:
            self._mine.discard(mission)
        turn_ns = self._free_ns.get(mission, now_ns) + self._turn(mission, now_ns)
        if claimable is not None and lease and now_ns >= turn_ns:
            self._claim(row, lease, claimable)
        self._robots.look(row)
        if row.activities:
            self._review_steps(row, now_ns, turn_ns, outputs)

    def _review_without_code(self, row: MissionRow, now_ns: int, outputs: list[Output]) -> None:
        """Lend this robot to a mission, whose steps then fail with the name of what is missing."""
        self._end_old_leases(row)
        is_searching = self._last_resort.observe(row, now_ns)
        bids = self._last_resort.offers(row.mission, now_ns)
        if is_searching and not bids:
            self._unfinished[row.mission] = None
        self._robots.look(row, bids=bids)
        if self._searches.holder == row.mission:
            self._review_steps(row, now_ns, now_ns, outputs)
        else:
            self._activities.begun(row, now_ns, outputs)

    def _claimable_code(self, row: MissionRow) -> MissionCode | None:
        """Return this robot's code for a mission if it may claim the mission, or else None."""
        code = self._registry.mission(row.name)
        if code is None:
            return None
        if row.status is not MissionStatus.NONDETERMINISTIC:
            self._trials.end(row.mission)
            return None if row.lease else code
        if code.fingerprint not in row.codes:
            return code
        return code if self._trials.passes(row, code) else None

    def _has_open_step(self, row: MissionRow) -> bool:
        """Return whether a step waits for any robot, and this robot has its code."""
        return any(
            activity.scheduled.robot == ANY_ROBOT
            and activity.state is ActivityState.READY
            and self._activities.has(activity.scheduled.name)
            for activity in row.activities.values()
        )

    def _review_steps(
        self, row: MissionRow, now_ns: int, turn_ns: int, outputs: list[Output]
    ) -> None:
        """Start this robot's steps of a mission, and revisit the mission if one has to wait."""
        held = self._activities.look(row, now_ns, turn_ns)
        self._activities.begun(row, now_ns, outputs)
        if self._activities.wanted(row) and (
            held or self._activities.room <= 0 or not self._lease.sure(now_ns)
        ):
            self._unfinished[row.mission] = None

    def _turn(self, mission: str, now_ns: int) -> int:
        """Return this robot's delay before claiming free work, staggered to avoid conflicts."""
        there = {
            self._robot,
            *self._core.log_members.filter_members(self._core.members.alive(now_ns)),
        }
        ranks = sorted(there, key=lambda robot: _rank(mission, robot))
        return min(ranks.index(self._robot) * TURN_NS, TURNS_MAX_NS)

    def _end_old_leases(self, row: MissionRow) -> None:
        """Revoke the leases left by an earlier boot of this robot."""
        if row.worker == self._robot and row.lease and not self._lease.known(row.lease):
            self._lease.end(row.lease)
        for activity in row.activities.values():
            ours = activity.robot == self._robot and activity.lease
            if ours and not self._lease.known(activity.lease):
                self._lease.end(activity.lease)

    def _claim(self, row: MissionRow, lease: int, code: MissionCode) -> None:
        mission = row.mission
        if mission in self._claiming:
            return
        self._claiming.add(mission)

        def ended(outcome: Outcome | None) -> None:
            self._claiming.discard(mission)
            # The state shows who won the claim; if the mission is still free, try again in turn.
            self._free_ns.pop(mission, None)
            self._unfinished[mission] = None

        fingerprint = code.fingerprint
        if row.status is MissionStatus.NONDETERMINISTIC:
            # The table refuses a fingerprint that has halted the mission. Code that has passed its
            # trial therefore claims under an unused one.
            fingerprint = next(number for number in count(fingerprint) if number not in row.codes)
        claim = ClaimMission(mission, row.epoch, self._robot, lease, fingerprint)
        self._core.proposals.propose(MISSIONS, claim, ended)

    def _advance(self, interpreter: Interpreter, row: MissionRow) -> bool:
        """Replay as many events as this step allows; return whether the replay has finished."""
        before = interpreter.position
        is_finished = interpreter.advance(row.history, max(1, REPLAY_EVENTS_MAX - self._replayed))
        self._replayed += interpreter.position - before
        if not is_finished:
            self._unfinished[row.mission] = None
        return is_finished

    def _work_on(self, row: MissionRow, now_ns: int, outputs: list[Output]) -> None:
        """Run a mission's code to the end of its history and propose its commands."""
        mission = row.mission
        local = self._locals.get(mission)
        if local is None or local.run != row.run or local.epoch != row.epoch:
            self._drop(mission)
            code = self._registry.mission(row.name)
            if code is None:
                # This robot lacks the code, e.g. of a child mission; other robots may have it.
                return
            local = _Local(row, code)
            self._locals[mission] = local
            local.interpreter.core = self._core
        interpreter = local.interpreter
        interpreter.locations = locations_of(self._core)
        if not self._advance(interpreter, row) or local.under_way:
            return
        if now_ns < local.retry_ns:
            self._unfinished[mission] = None
            return
        if interpreter.problem is not None:
            reason = str(interpreter.problem)[:MESSAGE_CHARACTERS_MAX]
            outputs.append(Notice(f"mission '{mission}' was stopped: {reason}", warning=True))
            self._trials.note_failure(row)
            halt = Halt(mission, row.epoch, local.code.fingerprint, reason)
            self._propose(mission, local, halt, now_ns)
            return
        pending = interpreter.pending
        if pending:
            self._append(row, local, pending, now_ns)
        else:
            self._describe_signals(row, local, now_ns)

    def _describe_signals(self, row: MissionRow, local: _Local, now_ns: int) -> None:
        """Tell the swarm which signals a mission awaits, since only its worker runs its code."""
        state = self._state
        signals = local.interpreter.signals
        described = MissionSignals(
            row.mission, row.begun, _names(signals.awaited), _names(signals.handled)
        )
        if described == state.controls.signals(row.mission, row.begun):
            return
        self._unfinished[row.mission] = None
        if now_ns >= local.describe_ns:
            local.describe_ns = now_ns + DESCRIBE_NS
            self._core.proposals.propose(CONTROLS, described, lambda outcome: None)

    def _append(
        self, row: MissionRow, local: _Local, pending: Sequence[MissionCommandEvent], now_ns: int
    ) -> None:
        events: list[MissionCommandEvent] = []
        begun: list[int] = []
        size = 0
        room = self._activities.room if self._lease.sure(now_ns) else 0
        for event in pending[:BATCH_EVENTS_MAX]:
            size += event_bytes(event)
            if events and size > BATCH_BYTES_MAX:
                break
            events.append(event)
            if (
                isinstance(event, ActivityScheduled)
                and event.robot in ('', ANY_ROBOT, self._robot)
                and len(begun) < room
                and self._activities.has(event.name)
                and self._activities.may_start(event.name, now_ns)
            ):
                begun.append(event.number)
        append = AppendCommands(
            row.mission,
            row.epoch,
            local.interpreter.commands,
            len(row.history),
            tuple(events),
            tuple(begun),
        )
        keys = [ActivityKey(row.mission, row.run, number, 1, self._lease.lease) for number in begun]
        try:
            self._propose(row.mission, local, append, now_ns, keys)
            self._activities.reserve(keys)
        except EncodeError as error:
            # The code's command cannot be serialized; another version of the code may succeed.
            local.under_way = False
            local.interpreter.stop(NonDeterminismError(events[0].__class__.__name__, 0, str(error)))
            self._unfinished[row.mission] = None

    def _propose(
        self,
        mission: str,
        local: _Local,
        operation: AppendCommands | Halt,
        now_ns: int,
        begun: Sequence[ActivityKey] = (),
    ) -> None:
        local.under_way = True

        def ended(outcome: Outcome | None) -> None:
            local.under_way = False
            done = isinstance(outcome, MissionResult) and (
                outcome.status is MissionResultStatus.DONE
            )
            self._activities.reserved(begun, done, now_ns)
            if not isinstance(outcome, MissionResult) or outcome.status not in _SEEN:
                local.retry_ns = now_ns + RETRY_NS
            self._unfinished[mission] = None

        self._core.proposals.propose(MISSIONS, operation, ended)

    def _drop(self, mission: str) -> None:
        local = self._locals.pop(mission, None)
        if local is not None:
            local.interpreter.close()

    def _let_go(self, mission: str) -> None:
        self._drop(mission)
        self._free_ns.pop(mission, None)
        self._claiming.discard(mission)
        self._mine.discard(mission)
        self._robots.drop(mission)
        self._trials.forget(mission)
        self._last_resort.forget(mission)
        self._unclaimed.forget(mission)


def _names(signals: Iterable[object]) -> tuple[str, ...]:
    """Return the names that fit into the log; the mission's code may have used any value."""
    texts = (each for each in signals if isinstance(each, str) and each.isprintable())
    return tuple(sorted(each for each in texts if len(each) <= SIGNAL_CHARACTERS_MAX)[:SIGNALS_MAX])


def _rank(mission: str, robot: str) -> bytes:
    return hashlib.blake2b(f'{mission}\0{robot}'.encode(), digest_size=8).digest()
