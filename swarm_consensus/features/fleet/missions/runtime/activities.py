"""
Manages one robot's activities, which start once the log assigns them to it.

The activities run elsewhere (`ActivityJob` out, `ActivityEnded` in). Starts and ends are repeatedly
derived from the replicated state, so nothing depends on a single response.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.log.state.replicated import Outcome
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.features.fleet.missions.engine.registry import Registry
from swarm_consensus.features.fleet.missions.engine.texts import short
from swarm_consensus.features.fleet.missions.messages import (
    ActivityEnded,
    ActivityHeartbeat,
    ActivityJob,
    ActivityKey,
    ActivityStop,
    StoppedNotification,
)
from swarm_consensus.features.fleet.missions.protocol.activities import may_run
from swarm_consensus.features.fleet.missions.protocol.activity_policy import (
    ANY_ROBOT,
    FLEET_STOP,
    ROBOT_ACTIVITY,
    Delivery,
)
from swarm_consensus.features.fleet.missions.protocol.bounds import (
    ATTEMPTS_MAX,
    MESSAGE_CHARACTERS_MAX,
    NAME_CHARACTERS_MAX,
    PAYLOAD_BYTES_MAX,
)
from swarm_consensus.features.fleet.missions.protocol.operations import (
    Attempt,
    AttemptHeartbeat,
    EndActivity,
    EndKind,
    MissionResult,
    MissionResultStatus,
    StartActivity,
)
from swarm_consensus.features.fleet.missions.protocol.rows import (
    Activity,
    ActivityState,
    MissionRow,
)
from swarm_consensus.features.fleet.missions.protocol.state import with_missions
from swarm_consensus.features.fleet.missions.runtime.lease import MissionLease
from swarm_consensus.features.fleet.missions.runtime.requests import MISSIONS
from swarm_consensus.features.fleet.missions.settings import MissionSettings

RETRY_NS = SECOND // 5
# Minimum interval between heartbeats in the log, unless the activity requires a shorter one.
BEAT_NS = SECOND
BEATS_A_HEARTBEAT = 3


@dataclass(slots=True)
class _Running:
    """
    An attempt running on this robot.

    :ivar end: the outcome; None until the attempt has ended.
    :ivar beat: latest heartbeat waiting to be proposed.
    :ivar beat_ns: earliest time to propose the next heartbeat.
    :ivar told: whether the job was asked to stop.
    :ivar under_way: whether a proposal for the attempt is in flight.
    :ivar retry_ns: when to retry proposing the outcome.
    :ivar suspended: whether the attempt is unfinished but has no running job.
    :ivar interrupted_by: the fleet stop that interrupted the job.
    """

    key: ActivityKey
    name: str
    end: EndActivity | None = None
    beat: bytes | None = None
    beat_ns: int = 0
    told: bool = False
    under_way: bool = False
    retry_ns: int = 0
    suspended: bool = True
    interrupted_by: str = ''


class ActivityHost:
    """
    The activities of one robot.

    A stop interrupts an attempt without ending it in the log, so it does not use up a retry.
    """

    def __init__(self, core: Core, registry: Registry, lease: MissionLease) -> None:
        self._robot = core.config.robot
        self._state = with_missions(core.state)
        self._registry = registry
        self._lease = lease
        self._proposals = core.proposals
        self._parallel_max = core.config.of(MissionSettings).mission_activities_max
        self._harmless = core.config.of(MissionSettings).harmless_activities
        self._interlock = core.interlock
        self._running: dict[ActivityKey, _Running] = {}
        # Attempts that this robot wants to start, with their retry time; 0 while the proposal is in
        # flight.
        self._starting: dict[ActivityKey, int] = {}

    @property
    def room(self) -> int:
        """Return how many more activities may be started."""
        return self._parallel_max - self._active - len(self._starting)

    @property
    def _active(self) -> int:
        return sum(not each.suspended for each in self._running.values())

    @property
    def any(self) -> bool:
        """Whether any activity is running or starting on this robot."""
        return bool(self._running or self._starting)

    def wanted(self, row: MissionRow) -> bool:
        """Return whether the mission has a ready activity that this robot may run."""
        return any(
            activity.state is ActivityState.READY
            and may_run(row, activity, self._robot)
            and (activity.scheduled.robot != ANY_ROBOT or self.has(activity.scheduled.name))
            for activity in row.activities.values()
        )

    @property
    def waits(self) -> bool:
        """Whether a timed retry is pending."""
        if self._starting:
            return True
        return bool(self._running) and any(
            each.end is not None or each.beat is not None or each.suspended
            for each in self._running.values()
        )

    def has(self, name: str) -> bool:
        """Return whether an activity is registered on this robot."""
        return self._registry.activity(name) is not None

    # -- stops ------------------------------------------------------------------------------------

    def may_start(self, name: str, now_ns: int) -> bool:
        """Return whether the stop state allows an activity to start."""
        interlock = self._interlock
        return name in self._harmless or (interlock.may_start(now_ns) and not interlock.parked)

    def moving(self) -> list[_Running]:
        """Return the running attempts that are not harmless."""
        return [
            each
            for each in self._running.values()
            if each.end is None and not each.suspended and each.name not in self._harmless
        ]

    def stop_changed(self, outputs: list[Output]) -> None:
        """Interrupt the jobs when a stop starts. This needs neither the log nor the disk."""
        stopped = self._interlock.paused
        if self._registry.activities:
            outputs.append(StoppedNotification(stopped))
        for running in self.moving() if stopped else ():
            if not running.told:
                running.interrupted_by = stopped
                self._stop(running, stopped, outputs)

    # -- reports from the jobs ---------------------------------------------------------------------

    def ended(self, told: ActivityEnded) -> None:
        """Record the outcome of an attempt."""
        running = self._running.get(told.attempt)
        if running is None or running.end is not None:
            return
        running.suspended = bool(running.interrupted_by) and told.end is EndKind.CANCELLED
        if running.suspended:
            return
        key = told.attempt
        end = told.end
        result = told.result
        kind = told.kind
        message = told.message
        if len(result) > PAYLOAD_BYTES_MAX:
            end = EndKind.FAILED
            kind = 'ResultTooLarge'
            message = f'the result has {len(result)} bytes, {PAYLOAD_BYTES_MAX} are allowed'
            result = b''
        running.end = EndActivity(
            _attempt(key),
            self._robot,
            key.lease,
            end,
            result,
            short(kind, NAME_CHARACTERS_MAX),
            short(message, MESSAGE_CHARACTERS_MAX),
        )

    def beat(self, told: ActivityHeartbeat) -> None:
        """Record a heartbeat."""
        running = self._running.get(told.attempt)
        if running is not None and running.end is None:
            running.beat = told.details[:PAYLOAD_BYTES_MAX]

    # -- changes in the log ------------------------------------------------------------------------

    def look(self, row: MissionRow, now_ns: int, turn_ns: int) -> bool:
        """
        Start a mission's ready activities; return whether a stop blocks any of them.

        :param turn_ns: earliest time at which this robot may claim activities open to any robot.
        """
        lease = self._lease.lease
        if not lease or not self._lease.sure(now_ns):
            return False
        held = False
        for number, activity in row.activities.items():
            if activity.state is not ActivityState.READY:
                continue
            if not may_run(row, activity, self._robot) or self.room <= 0:
                continue
            name = activity.scheduled.name
            choice = activity.scheduled.robot
            if choice == ANY_ROBOT and (not self.has(name) or now_ns < turn_ns):
                continue
            key = ActivityKey(row.mission, row.run, number, activity.attempt, lease)
            if not self.may_start(name, now_ns):
                held = True
            elif key not in self._starting:
                self._start(key, now_ns)
        return held

    def _start(self, key: ActivityKey, now_ns: int) -> None:
        self._starting[key] = 0

        def ended(_outcome: Outcome | None) -> None:
            # A successful start will appear in the state; keep the slot reserved until then.
            if key in self._starting:
                self._starting[key] = now_ns + RETRY_NS

        start = StartActivity(_attempt(key), self._robot, key.lease)
        self._proposals.propose(MISSIONS, start, ended)

    def reserve(self, keys: Sequence[ActivityKey]) -> None:
        """Reserve slots for attempts that are started by the command that schedules them."""
        self._starting.update(dict.fromkeys(keys, 0))

    def reserved(self, keys: Sequence[ActivityKey], done: bool, now_ns: int) -> None:
        """
        Record whether the start of reserved attempts was committed.

        :param done: whether it was committed. The slots then stay reserved until the state shows if
            the start took effect.
        """
        for key in keys:
            if not done:
                self._starting.pop(key, None)
            elif key in self._starting:
                self._starting[key] = now_ns + RETRY_NS

    def step(self, now_ns: int, outputs: list[Output]) -> None:
        """Report on the running attempts and stop those that are no longer needed."""
        sure = self._lease.sure(now_ns)
        for key, retry_ns in tuple(self._starting.items()):
            if not retry_ns or now_ns < retry_ns or not sure:
                continue
            del self._starting[key]
            row = self._state.missions.get(key.mission)
            # Another robot may have started it by now, or it may be ready under our new lease.
            if row is not None and self.look(row, now_ns, now_ns):
                self._state.missions.touch(row)
        for running in tuple(self._running.values()):
            row = self._state.missions.get(running.key.mission)
            activity = None if row is None else self._mine(row, running.key)
            if activity is None:
                self._stop(running, 'it is no longer wanted', outputs)
                if running.end is not None:
                    del self._running[running.key]
                continue
            if activity.cancel_asked:
                self._stop(running, 'the mission asked it to end', outputs)
            elif not sure:
                self._stop(running, 'this robot is cut off, and another one may do it', outputs)
            elif running.suspended:
                self._resume(running, activity, now_ns, outputs)
            self._tell(running, activity, now_ns)

    def _stop(self, running: _Running, reason: str, outputs: list[Output]) -> None:
        if running.suspended:
            running.interrupted_by = ''
            self.ended(ActivityEnded(running.key, EndKind.CANCELLED))
        elif not running.told and running.end is None:
            running.told = True
            outputs.append(ActivityStop(running.key, reason))

    def _tell(self, running: _Running, activity: Activity, now_ns: int) -> None:
        if running.under_way or now_ns < running.retry_ns:
            return
        key = running.key

        def ended(outcome: Outcome | None) -> None:
            running.under_way = False
            if (
                not isinstance(outcome, MissionResult)
                or outcome.status is not MissionResultStatus.DONE
            ):
                running.retry_ns = now_ns + RETRY_NS

        if running.end is not None:
            running.under_way = True
            end = running.end
            if end.end is EndKind.CANCELLED and not activity.cancel_asked:
                # This robot cancelled the job when it lost contact. Report an unknown outcome: a
                # failure would be retried regardless of the activity's `delivery`.
                end = replace(end, end=EndKind.UNKNOWN)
            self._proposals.propose(MISSIONS, end, ended)
        elif running.beat is not None and now_ns >= running.beat_ns:
            running.under_way = True
            heartbeat_ns = activity.scheduled.heartbeat_ms * MILLISECOND
            running.beat_ns = now_ns + min(BEAT_NS, heartbeat_ns // BEATS_A_HEARTBEAT or BEAT_NS)
            beat = running.beat
            running.beat = None
            operation = AttemptHeartbeat(_attempt(key), self._robot, key.lease, beat)
            self._proposals.propose(MISSIONS, operation, ended)

    def begun(self, row: MissionRow, now_ns: int, outputs: list[Output]) -> None:
        """Run the attempts that the log shows as started on this robot."""
        for number, activity in row.activities.items():
            if (
                activity.state is not ActivityState.RUNNING
                or activity.scheduled.name == ROBOT_ACTIVITY
                or activity.robot != self._robot
                or activity.lease != self._lease.lease
            ):
                continue
            key = ActivityKey(row.mission, row.run, number, activity.attempt, activity.lease)
            if key in self._running:
                continue
            name = activity.scheduled.name
            running = _Running(key, name)
            self._running[key] = running
            self._starting.pop(key, None)
            if not self.has(name):
                known = ', '.join(self._registry.activities) or 'none'
                self.ended(
                    ActivityEnded(
                        key,
                        EndKind.FAILED,
                        kind='NoActivity',
                        message=f"robot {self._robot} has no activity '{name}'; it has: {known}",
                    )
                )
                continue
            if activity.cancel_asked:
                running.told = True
                self.ended(ActivityEnded(key, EndKind.CANCELLED))
                continue
            self._resume(running, activity, now_ns, outputs)

    def _resume(
        self, running: _Running, activity: Activity, now_ns: int, outputs: list[Output]
    ) -> None:
        """Emit the job of a suspended attempt, unless a stop or its `delivery` forbids it."""
        key = running.key
        stop = running.interrupted_by
        if not self.may_start(running.name, now_ns) or self._active >= self._parallel_max:
            return
        running.suspended = False
        running.told = False
        running.interrupted_by = ''
        if stop and activity.scheduled.delivery is Delivery.AT_MOST_ONCE:
            text = f'interrupted ({stop}), and AT_MOST_ONCE forbids a second run'
            outputs.append(Notice(f"mission '{key.mission}', {running.name}: {text}", warning=True))
            self.ended(ActivityEnded(key, EndKind.STOPPED, kind=FLEET_STOP, message=text))
            return
        token = f'{key.mission}/{key.run}.{key.activity}'
        repeated = activity.repeated or bool(stop)
        beat = running.beat or activity.beat
        outputs.append(
            ActivityJob(key, running.name, activity.scheduled.input, token, repeated, beat)
        )

    def _mine(self, row: MissionRow, key: ActivityKey) -> Activity | None:
        """Return the activity of an attempt if it is still running on this robot."""
        activity = row.activities.get(key.activity)
        if (
            activity is None
            or row.run != key.run
            or activity.attempt != key.attempt
            or activity.state is not ActivityState.RUNNING
            or (activity.robot, activity.lease) != (self._robot, key.lease)
        ):
            return None
        return activity


def _attempt(key: ActivityKey) -> Attempt:
    assert 1 <= key.attempt <= ATTEMPTS_MAX
    return Attempt(key.mission, key.run, key.activity, key.attempt)
