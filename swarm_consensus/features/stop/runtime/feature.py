"""
Fleet stop on one robot: local requests, peer messages and the velocity gate.

A new stop goes to the gate and to the other robots first. It is written to the disk, which may be
slow, in a later step; until then the robot does not report that it is at rest.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from dataclasses import replace

from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.proposals import OperationKind
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.members.leader.reach import NUMBER_BASE
from swarm_consensus.core.members.protocol.messages import Ping
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.core.storage.errors import StorageFull
from swarm_consensus.features.stop.messages import (
    ButtonUpdate,
    GateUpdate,
    ReleaseRequest,
    ReleaseResponse,
    StopNotification,
    StopRequest,
    StopResponse,
)
from swarm_consensus.features.stop.protocol.fleet_stop import FleetStop, HoldReason, StopConfig
from swarm_consensus.features.stop.protocol.gate import GateOrder
from swarm_consensus.features.stop.protocol.messages import (
    PERSON,
    GatheredMotions,
    HoldNews,
    Motion,
    MotionsWanted,
    RobotMotion,
    Stop,
    StopNews,
    is_owner,
)
from swarm_consensus.features.stop.protocol.owners import (
    nothing_released_reason,
    own_stops,
    release_refusal,
    stops_of,
)
from swarm_consensus.features.stop.protocol.releases import (
    ReleaseOutcome,
    ReleaseStatus,
    ReleaseStops,
    StopReleases,
)
from swarm_consensus.features.stop.runtime.broadcasts import StopBroadcasts
from swarm_consensus.features.stop.runtime.gathering import MotionGathering
from swarm_consensus.features.stop.runtime.records import kept_stops, stops_record
from swarm_consensus.features.stop.runtime.routes import ASK_NS, StopRoutes
from swarm_consensus.features.stop.settings import StopSettings

# How long a motion report is valid, and how long a robot stays at rest after reporting rest.
VALID_NS = SECOND
GRACE_NS = 3 * SECOND // 2
REPEAT_NS_MAX = SECOND
LISTEN_NS = 3 * SECOND
GATE_NS = SECOND // 2
# After PING_AFTER_NS without the leader, a robot in a large swarm pings the voters every PING_NS.
PING_AFTER_NS = SECOND // 4
PING_NS = SECOND // 10
# Number of request ids kept for deduplication.
REQUESTS_MAX = 256

_MAJORITY_HEARD = (
    'this robot hears a majority of the swarm, which can release the stop for all: release it '
    'without `alone`'
)
_GUEST = (
    'a guest, which the others do not ask: ask it directly, as `swarm stop` does, or let it into '
    'the log'
)
_REASONS = {
    None: 'not heard since it was asked',
    Motion.AT_REST: '',
    Motion.STOPPING: '',
    Motion.UNKNOWN: 'stopped, but no velocity_gate with odometry says whether it moves',
    Motion.RELEASED: 'no stop holds there: all that it knew were released',
}

RELEASE = OperationKind(
    lambda request_id, stops, acked, base: ReleaseStops(request_id, acked, base, stops),
    ReleaseResponse,
    ReleaseOutcome,
    ReleaseStatus.DONE,
    {ReleaseStatus.SESSION_EXPIRED: EXPIRED},
)


class StopObservers(list[Callable[[str, str, int], None]]):
    """Callbacks for the request id, the name and the time of each stop that this robot makes."""


@value
class _Caller:
    """
    A request that waits for the robots' motion.

    :param since: the lowest question whose answers count; 0 accepts any valid answer.
    :param made: the stop that the request has made, if any.
    """

    deadline_ns: int
    since: int
    owner: str
    made: Stop | None


class StopFeature(Feature):
    """Runtime feature for the fleet stop."""

    needs_disk = False

    def __init__(self, core: Core) -> None:
        config = core.config
        self._config = config
        self._incarnation = core.boot.incarnation
        self._raft = core.raft
        self._state = core.state
        self._peers = core.members
        self._log_members = core.log_members
        self._sender = core.sender
        self._storage = core.storage
        self._proposals = core.proposals
        self._observers = core.shared(StopObservers)

        def ticks(time_ns: int) -> int:
            return max(1, time_ns // config.tick_ns)

        settings = StopConfig(
            robot=config.robot,
            incarnation=core.boot.incarnation,
            valid_ticks=ticks(VALID_NS),
            grace_ticks=ticks(GRACE_NS),
            ask_ticks=ticks(ASK_NS),
            repeat_ticks_max=ticks(REPEAT_NS_MAX),
            listen_ticks=ticks(LISTEN_NS),
            gate_ticks=ticks(GATE_NS),
            is_stationary=config.of(StopSettings).stationary,
        )
        interlock = core.interlock
        self._interlock = interlock
        self.fleet = FleetStop(settings, kept_stops(core.boot.records), lambda: interlock.busy())
        interlock.may_start = self._may_start_mission_step
        self._waiting: dict[int, _Caller] = {}
        # The stops that recent requests have made, by request id.
        self._made: dict[str, Stop] = {}
        self._applied_releases = 0
        self._last_notification: StopNotification | None = None
        self._disk_full = False
        self._watches_majority = True
        self._defers_save = False
        self._routes = StopRoutes(config.robot, core.sender.overlay)
        self._ping_ns = 0
        self._broadcasts = StopBroadcasts(core, self._routes)
        self._gathering = MotionGathering(core, self.fleet)

    # -- local requests and the gate ---------------------------------------------------------------

    def handle(
        self,
        request: StopRequest | ReleaseRequest | GateUpdate | ButtonUpdate,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Process a request; a stop takes effect immediately."""
        self._update_contact_if_idle(now_ns)
        if isinstance(request, GateUpdate):
            ours = request.incarnation == self._incarnation
            # Contact with a majority is lost briefly on every leader change.
            silence = request.silence_ns and max(1, request.silence_ns // self._config.tick_ns)
            self.fleet.on_gate_report(
                request.hold if ours else 0, request.motion, silence, request.fault
            )
            self._last_notification = None
        elif isinstance(request, ButtonUpdate):
            self.fleet.set_button_awaited(request.awaited)
        elif isinstance(request, StopRequest):
            made = self._stop_once(request, now_ns, outputs) if request.stop else None
            if not self._waiting:
                self._routes.on_caller(now_ns)
            self._pace_polls(now_ns)
            first = self.fleet.poll_motion()
            since = first if request.stop else 0
            self._waiting[request.key] = _Caller(
                now_ns + request.timeout_ns, since, request.owner, made
            )
            self.fleet.is_polling = True
        else:
            self._on_release_request(request, now_ns, outputs)
        self._notify_gate(outputs)

    def _may_start_mission_step(self, now_ns: int) -> bool:
        self._update_contact_if_idle(now_ns)
        return self.fleet.may_start_mission_step(is_guest=self._log_members.is_guest)

    def _stop_once(self, request: StopRequest, now_ns: int, outputs: list[Output]) -> Stop:
        """Make a request's stop, unless the request is a retry; return that stop."""
        if (made := self._made.get(request.request_id)) is not None:
            return made
        # An invalid owner must not cost the stop.
        stop = self.fleet.request_stop(request.owner if is_owner(request.owner) else PERSON)
        self._log_new_stop(f'stopping all robots: {stop.name}', outputs)
        for observe in self._observers:
            observe(request.request_id, stop.name, now_ns)
        if request.request_id:
            self._made[request.request_id] = stop
        if len(self._made) > REQUESTS_MAX:
            del self._made[next(iter(self._made))]
        return stop

    def _on_release_request(
        self, request: ReleaseRequest, now_ns: int, outputs: list[Output]
    ) -> None:
        key = request.key
        if refusal := release_refusal(request.owner, request.operation):
            outputs.append(ReleaseResponse(key, Status.REFUSED, refusal))
            return
        stops = request.operation or stops_of(request.owner, self.fleet.stops)
        if request.alone:
            # The log's releases do not reach a guest.
            if self._majority_silence_ns(now_ns) <= GATE_NS and not self._log_members.is_guest:
                outputs.append(ReleaseResponse(key, Status.REFUSED, _MAJORITY_HEARD))
                return
            released = ReleaseOutcome(ReleaseStatus.DONE, stops)
            self.fleet.release_locally(stops)
            outputs.append(Notice('the stop was released for this robot only', warning=True))
            outputs.append(ReleaseResponse(key, Status.DECIDED, '', released))
            return
        if not stops:
            nothing = ReleaseOutcome(ReleaseStatus.DONE)
            reason = nothing_released_reason(self.fleet.stops)
            outputs.append(ReleaseResponse(key, Status.DECIDED, reason, nothing))
            return
        self._proposals.request(RELEASE, replace(request, operation=stops), now_ns, outputs)

    def expire(self, now_ns: int, outputs: list[Output]) -> None:
        """Answer the expired requests with the states known so far."""
        for key, caller in tuple(self._waiting.items()):
            if caller.deadline_ns <= now_ns:
                self._answer_request(key, self._robot_motions(caller.since), outputs)

    def _answer_request(
        self, key: int, robots: tuple[RobotMotion, ...], outputs: list[Output]
    ) -> None:
        caller = self._waiting.pop(key)
        self.fleet.is_polling = bool(self._waiting) or self._gathering.has_requests
        stops = self.fleet.stops
        own = own_stops(caller.owner, caller.made, stops)
        outputs.append(StopResponse(key, stops, robots, own))

    def _robot_motions(self, since: int) -> tuple[RobotMotion, ...]:
        """Return all robots' motion states, from answers to question `since` or later."""
        motions = []
        guests = self._guests
        for robot in sorted({*self._members, *guests}):
            if robot == self._config.robot:
                motion: Motion | None = self.fleet.motion
            else:
                motion = None if robot in guests else self.fleet.motion_of(robot, since)
            reason = _GUEST if motion is None and robot in guests else _REASONS[motion]
            if motion is not None:
                reason = self.fleet.hold_text_of(robot) or reason
            motions.append(RobotMotion(robot, motion, reason))
        return tuple(motions)

    @property
    def _guests(self) -> Collection[str]:
        """Return the robots that are not log members but may still be moving."""
        if not self._config.open_membership:
            return ()
        heard = {robot for robot, _, _ in self._peers.heard_since(-1)} - self._peers.left
        heard |= self._peers.confirmed_alive | self._peers.suspects
        return (heard | {self._config.robot}) - set(self._members)

    @property
    def _members(self) -> Collection[str]:
        return {*self._config.robots, *self._raft.membership.robots}

    def _majority_silence_ns(self, now_ns: int) -> int:
        """Return the time since the last contact with a majority, direct or via the leader."""
        status = self._raft.status()
        voters = status.membership.voters
        missing = len(voters) // 2 + 1 - (self._config.robot in voters)
        if not missing:
            return 0
        others = [self._peers.silence(robot, now_ns)[0] for robot in voters]
        heard = sorted(silence for silence in others if silence >= 0)
        silence_ns = heard[missing - 1] if len(heard) >= missing else NEVER
        if status.has_quorum and status.leader != self._config.robot:
            by_leader, _ = self._peers.silence(status.leader, now_ns)
            silence_ns = min(silence_ns, by_leader if by_leader >= 0 else NEVER)
        return silence_ns

    # -- peers -------------------------------------------------------------------------------------

    def receive(
        self,
        receipt: Receipt[object],
        message: StopNews | HoldNews | MotionsWanted | GatheredMotions,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Process a peer's stop message."""
        self._update_contact_if_idle(now_ns)
        known = self.fleet.stops
        members = self._members
        if isinstance(message, GatheredMotions):
            if receipt.sender == self._raft.leader:
                self._gathering.on_response(message, members)
            return
        if isinstance(message, MotionsWanted):
            is_valid = receipt.sender == message.question.robot and receipt.sender in members
            if is_valid and self._raft.leader == self._config.robot:
                self._gathering.on_request(message, now_ns)
                self.fleet.is_polling = True
            message = StopNews(message.stops)
        news = message.news if isinstance(message, HoldNews) else message
        self._routes.record_paths(receipt.sender, news, receipt.direct, members, now_ns)
        self.fleet.receive(message, members)
        if receipt.broadcast and any(map(self.fleet.active.holds, news.stops)):
            self._broadcasts.on_broadcast_heard()
        for stop in self.fleet.stops if self.fleet.active.has_unsaved_changes else ():
            if stop not in known:
                self._log_new_stop(f'this robot stops: {stop.name}', outputs)
        self._notify_gate(outputs)

    def _log_new_stop(self, text: str, outputs: list[Output]) -> None:
        outputs.append(Notice(text, warning=True))
        self._defers_save = True

    def on_peer_reconnected(self) -> None:
        """Resend the active stops because a robot has reconnected."""
        self.fleet.resend_stops()

    # -- effects -----------------------------------------------------------------------------------

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """Advance the clock by all ticks, ignoring `ticks_max`, since answers must expire."""
        self.fleet.pass_time(ticks)

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Check whether this robot is still in contact with a majority."""
        self._watches_majority = not self._is_idle
        if self._watches_majority:
            self._update_majority_contact(now_ns)

    @property
    def _is_idle(self) -> bool:
        """Return whether the state is independent of time and of other robots."""
        if not self.fleet.is_idle:
            return False
        # After reporting a hold, we must also report its end. An order for a gate must be withdrawn
        # once that gate is gone.
        notified = self._last_notification
        return notified is None or not (notified.order.held or notified.order.incarnation)

    def _update_contact_if_idle(self, now_ns: int) -> None:
        """Run the majority check skipped while quiet; otherwise the robot counts as held."""
        if self._is_idle:
            self._update_majority_contact(now_ns)

    def _update_majority_contact(self, now_ns: int) -> None:
        silence_ns = self._majority_silence_ns(now_ns)
        voters = self._raft.status().membership.voters
        self.fleet.update_majority_contact(
            silence_ns // self._config.tick_ns, voters, is_guest=self._log_members.is_guest
        )
        if silence_ns > PING_AFTER_NS and self._sender.overlay.large and now_ns >= self._ping_ns:
            # Otherwise the whole fleet would halt during each election.
            self._ping_ns = now_ns + (PING_NS if silence_ns < LISTEN_NS else GATE_NS)
            if self.fleet.active.is_stopped and self._routes.is_crowded:
                # It is halted anyway, and the pings of all robots would fill the channel.
                self._ping_ns = now_ns + LISTEN_NS
            if others := tuple(voter for voter in voters if voter != self._config.robot):
                self._sender.offer(Ping(NUMBER_BASE), others)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Apply releases, send updates to the peers and persist the stops."""
        fleet = self.fleet
        defers_save = self._defers_save
        self._defers_save = False
        releases = self._state.of(StopReleases)
        if releases.changes != self._applied_releases:
            self._applied_releases = releases.changes
            for stop in fleet.apply_releases(releases.ended):
                outputs.append(Notice(f'the stop {stop.name} was released'))
            self._on_release()
        elif not (fleet.has_urgent_news or ticked and not self._is_idle):
            return
        for key, caller in tuple(self._waiting.items()):
            robots = self._robot_motions(caller.since)
            wanted = (Motion.AT_REST,) if caller.since else tuple(Motion)
            # Guests never answer, so do not wait for them.
            if all(robot.motion in wanted or robot.reason == _GUEST for robot in robots):
                self._answer_request(key, robots, outputs)
        if ticked and fleet.active.has_unsaved_changes and not defers_save:
            self._save_stops(outputs)
        # A guest gets no answers, and would repeat stops that the log has released.
        if (fleet.has_urgent_news or ticked) and not self._log_members.is_guest:
            if fleet.is_polling:
                self._step_polls(now_ns)
            news = fleet.take_news(ticked)
            if news is not None:
                self._send_news(news, now_ns)
            self._broadcasts.step(fleet.stops, now_ns)
        self._notify_gate(outputs)

    def _on_release(self) -> None:
        self._broadcasts.on_release(self.fleet.stops)
        self._routes.on_release()
        if self._routes.limits_floods:
            self.fleet.resend_stops()

    def _pace_polls(self, now_ns: int) -> None:
        if gatherer := self._gatherer:
            self.fleet.may_poll = gatherer == self._config.robot
        else:
            self.fleet.may_poll = self._routes.may_ask_all(now_ns)
        self.fleet.poll_stretch = self._routes.poll_stretch

    @property
    def _gatherer(self) -> str:
        """Return the robot that asks for all callers, or '' if each asks by itself."""
        has_many = self._routes.are_many(self.fleet.stops) or self._gathering.has_requests
        return self._raft.leader if has_many and self._raft.has_quorum else ''

    def _step_polls(self, now_ns: int) -> None:
        self._pace_polls(now_ns)
        gatherer = self._gatherer
        if self._waiting and gatherer not in ('', self._config.robot):
            self._gathering.ask_leader(gatherer)
        if self._gathering.has_requests:
            self._gathering.step(self._members, now_ns)
            self.fleet.is_polling = bool(self._waiting) or self._gathering.has_requests

    def _send_news(self, news: StopNews, now_ns: int) -> None:
        parts: Iterable[tuple[StopNews, tuple[str, ...]]] = ((news, ()),)
        if self._sender.overlay.audience:
            if news.stops and self._routes.repeats_with_heartbeat(news.stops):
                self._sender.gossip_with_heartbeat(self._routes.repeat(news.stops, now_ns))
            parts = self._routes.split(
                news,
                self._raft.membership.voters,
                asking=self.fleet.is_polling and self.fleet.may_poll,
                leader=self._raft.leader if self._raft.has_quorum else '',
                now_ns=now_ns,
            )
        for part, to in parts:
            message = self.fleet.attach_hold_reasons(part)
            if to:
                self._sender.offer(message, to, urgent=True)
            else:
                self._broadcasts.send(message, part.stops, now_ns)
                for question in part.questions:
                    if question.robot == self._config.robot:
                        self._gathering.on_asked_all(part, question, now_ns)

    def _save_stops(self, outputs: list[Output]) -> None:
        try:
            self._storage.write_records((stops_record(self.fleet.stops),))
        except StorageFull as error:
            if not self._disk_full:
                text = f'the stop is active but will not survive a reboot of this robot: {error}'
                outputs.append(Notice(text, warning=True))
            self._disk_full = True
            return
        self._disk_full = False
        self.fleet.active.mark_saved()

    def _notify_gate(self, outputs: list[Output]) -> None:
        """Notify the gate whether the robot may move, on a change or on request."""
        fleet = self.fleet
        hold = fleet.hold_reason
        reason = '' if hold is None else fleet.describe_hold(hold)
        stopped = reason if hold is HoldReason.STOP else ''
        if stopped != self._interlock.stopped:
            self._interlock.stopped = stopped
            self._interlock.on_change(outputs)
        # Without a reporting gate the majority is not tracked, so a gate that starts later must not
        # open on this stale order.
        incarnation = self._incarnation if fleet.has_live_gate else 0
        order = GateOrder(hold is not None, incarnation, fleet.hold_number)
        notification = StopNotification(order, fleet.stops, reason, fleet.motion)
        if notification != self._last_notification:
            self._interlock.stop_names = tuple(stop.name for stop in fleet.stops)
            self._last_notification = notification
            outputs.append(notification)

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the number of ticks, at least 1, until a timer may be due."""
        if self.fleet.is_polling or self._broadcasts.has_timer:
            return 1
        ticks = self.fleet.ticks_until_due()
        # The contact with the majority is checked at each of Raft's heartbeats.
        return min(ticks, self._config.heartbeat_ticks + 1) if self._watches_majority else ticks
