"""
The metrics endpoint in consensus_node. It listens from configure to cleanup.

If it cannot listen, the robot runs without it, reports a finding and keeps trying.
"""

from __future__ import annotations

from collections.abc import Callable
from http import HTTPStatus
import time
import traceback
from typing import TYPE_CHECKING, Any

from rclpy.clock import Clock, ClockType

from swarm_consensus.core.client.decision_watch.changes import DecisionChange, DecisionChanges
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.loop.values.events import RobotStatus
from swarm_consensus.core.ros.convert import decision_from_message
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.features.admin.metrics.finding_kinds import NO_METRICS
from swarm_consensus.features.admin.metrics.listener import (
    ListenError,
    host_and_port,
    listen,
    missing_package_hint,
    robot_header,
)
from swarm_consensus.features.admin.metrics.server import EndpointServer, Page
from swarm_consensus.features.admin.metrics.settings import MetricsSettings
from swarm_consensus.features.admin.metrics.vitals import Vitals
from swarm_consensus.msg import Decision, HeldPath, StopState

if TYPE_CHECKING:
    from swarm_consensus.features.admin.metrics.collector import RobotMetrics

# Period of the timer that shows that the executor runs, and that retries to listen.
TIMER_S = 1.0


class MetricsEndpoint(NodePart):
    """Node part for `/metrics`, `/healthz` and `/livez`."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        config = context.config
        self._values = context.values
        self._settings = config.of(MetricsSettings)
        self._robot = robot_header(config.swarm, config.robot)
        self._vitals = Vitals(writing=lambda: context.disk_writes.is_writing)
        self._server: EndpointServer | None = None
        self._problem = ''
        # The end of the log at this boot. Decisions up to there are published again, not made.
        self._boot_index: int | None = None
        self._changes = DecisionChanges()
        self._metrics: RobotMetrics | None = None
        context.findings.append(self._findings)
        try:
            from swarm_consensus.features.admin.metrics import collector
        except ImportError as error:
            self._problem = f'{error}; {missing_package_hint()}'
            return
        self._metrics = collector.RobotMetrics(
            self._vitals, {'swarm': config.swarm, 'robot': config.robot}
        )
        context.disk_writes.observers.append(self._metrics.written)
        context.activity_observers.append(self._on_activity)
        context.status_observers.append(self._on_status)
        for topic, take in (('decision', self._on_decision), ('stop_state', self._on_stop_state)):
            context.taps.add(self._node.resolve_topic_name(topic), take, listens=False)
        if context.values.get('site_right_of_way'):
            topic = self._node.resolve_topic_name('held_path')
            context.taps.add(topic, self._on_held_path, listens=False)
        timer = self._node.create_timer(
            TIMER_S,
            self._on_timer,
            callback_group=self._group,
            clock=Clock(clock_type=ClockType.STEADY_TIME),
        )
        self._destroyers.append(lambda: self._node.destroy_timer(timer))
        self._listen()

    def begin(self, driver: Driver) -> None:
        """Expect the status of the loop from now on."""
        super().begin(driver)
        self._boot_index = None
        self._changes = DecisionChanges()
        self._vitals.begin()

    def end(self) -> None:
        """Discard the last status."""
        super().end()
        self._vitals.end()
        if self._metrics is not None:
            self._metrics.set_waiting(None, time.monotonic())

    def destroy(self) -> None:
        """Free the port."""
        super().destroy()
        if self._server is not None:
            self._server.close()

    def _findings(self) -> tuple[Finding, ...]:
        return (NO_METRICS.finding(self._problem),) if self._problem else ()

    def _on_timer(self) -> None:
        self._vitals.executor_runs()
        if self._server is None:
            self._listen()

    def _listen(self) -> None:
        metrics, settings = self._metrics, self._settings
        assert metrics is not None
        try:
            listener = listen(settings)
        except ListenError as error:
            self._problem = str(error)
            return
        pages: dict[str, Page] = {
            '/metrics': lambda: (HTTPStatus.OK, metrics.render()),
            '/healthz': _check(self._vitals.unhealthy),
            '/livez': _check(self._vitals.stuck),
        }
        self._server = EndpointServer(listener, pages, self._robot, self._page_failed)
        self._problem = ''
        where = host_and_port(settings.metrics_address, settings.metrics_port)
        self._node.get_logger().info(f'serving metrics at http://{where}/metrics')

    def _page_failed(self, error: Exception) -> None:
        text = ''.join(traceback.format_exception(error))
        self._node.get_logger().error(
            f'the metrics endpoint failed: {text}', throttle_duration_sec=60.0
        )

    # -- in the runtime thread ---------------------------------------------------------------------

    def _on_status(self, status: RobotStatus, findings: tuple[Finding, ...]) -> None:
        if self._boot_index is None:
            self._boot_index = status.last_index
        self._vitals.report(status, findings, self._values['status_period'])

    def _on_decision(self, _kind: type, decision: Decision) -> None:
        assert self._metrics is not None
        change = self._changes.add(decision_from_message(decision))
        level, status, boot_index = Level(decision.level), Status(decision.status), self._boot_index
        if level is Level.COMMITTED and status.answered:
            if boot_index is None or decision.index <= boot_index:
                return
        has_stamp = decision.stamp.sec or decision.stamp.nanosec
        if not has_stamp and (level is Level.AGREED or change is DecisionChange.EXPIRED):
            # The decision is from before this boot.
            return
        if change is DecisionChange.EXPIRED:
            self._metrics.expired(level)
        elif change is DecisionChange.NEW:
            self._metrics.decided(level, status, decision.latency)

    def _on_activity(self, own: Any) -> None:
        assert self._metrics is not None
        self._metrics.set_activity(own.activity, own.may_be_off)

    def _on_stop_state(self, _kind: type, state: StopState) -> None:
        assert self._metrics is not None
        self._metrics.set_stops(len(state.stops))

    def _on_held_path(self, _kind: type, path: HeldPath) -> None:
        assert self._metrics is not None
        waits = path.phase == HeldPath.WAITING or (bool(path.waits_for) and not path.drive)
        self._metrics.set_waiting(waits and not path.stopped, time.monotonic())


def _check(reason_of: Callable[[], str]) -> Page:
    """Return a page that is 200, or 503 with the reason."""

    def page() -> tuple[HTTPStatus, str]:
        reason = reason_of()
        return HTTPStatus.SERVICE_UNAVAILABLE if reason else HTTPStatus.OK, f'{reason or "ok"}\n'

    return page
