"""
Judges whether a robot's Nav2 gets data.

The subscriptions in the ROS graph are the truth, since a parameter shows neither namespaces nor
remappings. The parameters only tell which subscriptions are unused, and what a user must change.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.health.finding import Severity
from swarm_consensus.features.fleet.driving.inputs import topics
from swarm_consensus.features.fleet.driving.inputs.report import (
    CHECKING,
    DeadInput,
    InputReport,
    InputState,
    dead_input_findings,
    sensorless_finding,
    short_name,
)
from swarm_consensus.features.fleet.driving.inputs.sources import has_no_sensor, parameters_of
from swarm_consensus.features.fleet.driving.inputs.topics import (
    InputMatch,
    NavigatorKind,
    NodeInput,
)

# The time for discovery, the first message and the parameters, before their lack counts.
DISCOVERY_NS = 5 * SECOND
# After a stall of this process, a poll may run before the waiting messages. So silence needs
# several polls, as well as the timeout.
SILENT_POLLS = 3


@value
class ObservedNode:
    """A node in the robot's namespace. `parameters` is None until they were read."""

    inputs: Sequence[NodeInput]
    parameters: Mapping[str, object] | None = None


@dataclass(slots=True)
class _History:
    """What is known of one subscription."""

    # When it was last live, or else when it appeared.
    since_ns: int
    was_live: bool = False
    silent_polls: int = 0


class InputCheck:
    """
    The check of one robot. Its table has only the subscriptions of the last poll.

    :param timeout_ns: the longest silence of a sensor.
    :param unchecked: the names of nodes, and of topics in full or relative to `namespace`.
    """

    def __init__(self, namespace: str, timeout_ns: int, unchecked: Collection[str]) -> None:
        self._prefix = namespace.rstrip('/') + '/'
        self._timeout_ns = timeout_ns
        self._unchecked = unchecked
        self._histories: dict[tuple[str, str], _History] = {}
        # Since when the navigator has been available; None while it is not.
        self._available_ns: int | None = None

    def streams(self, nodes: Mapping[str, ObservedNode]) -> dict[str, str]:
        """Return the topics whose messages `poll` needs, with their types."""
        return {
            subscription.topic: subscription.type
            for subscription in self._used(nodes)
            if subscription.type in topics.STREAMS and subscription.match is InputMatch.MATCHED
        }

    def poll(
        self,
        now_ns: int,
        nodes: Mapping[str, ObservedNode],
        received: Collection[str],
        *,
        navigator: NavigatorKind,
        at_dock: bool,
    ) -> InputReport:
        """Return the state; `received` are the topics with a message since the last poll."""
        # While Nav2 starts, its nodes do not yet publish for each other.
        is_available = navigator is not NavigatorKind.UNAVAILABLE
        used = [x for x in self._used(nodes) if is_available or x.type in topics.SENSORS]
        self._record(now_ns, used, received)
        is_starting = self._is_starting(now_ns, nodes, navigator)
        verdicts = {subscription: self._verdict(now_ns, subscription) for subscription in used}
        dead = [
            _dead_input(subscription, nodes[subscription.node])
            for subscription, verdict in verdicts.items()
            if verdict is InputState.DEAD
        ]
        # A navigator of another kind drives as it would without this check.
        is_nav2 = _is_nav2(nodes)
        findings = [*dead_input_findings(dead, Severity.ERROR if is_nav2 else Severity.WARNING)]
        if is_sensorless := self._is_sensorless(nodes):
            findings.append(sensorless_finding())
        problems = '; '.join(finding.text for finding in findings)
        gaps = tuple(self._gaps(nodes))

        is_off = at_dock and all(entry.is_silent_sensor for entry in dead)
        if is_nav2 and (is_sensorless or (dead and not is_off)):
            return InputReport(InputState.DEAD, problems, tuple(findings), gaps)
        if is_starting or (is_nav2 and InputState.CHECKING in verdicts.values()):
            return InputReport(InputState.CHECKING, CHECKING.text, unchecked=gaps)
        if is_nav2 and dead:
            return InputReport(InputState.OFF_AT_DOCK, f'at the dock, {problems}', unchecked=gaps)
        if not _has_sensor([x for x in used if x.node == topics.LOCAL_COSTMAP]):
            text = problems or 'unchecked: it is unknown whether the navigator sees obstacles'
            return InputReport(InputState.UNCHECKED, text, tuple(findings), gaps)
        return InputReport(InputState.LIVE, 'the checked inputs are live', unchecked=gaps)

    def _is_exempt(self, subscription: NodeInput) -> bool:
        topic = subscription.topic
        names = short_name(subscription.node), topic, topic.removeprefix(self._prefix)
        return any(name in self._unchecked for name in names)

    def _used(self, nodes: Mapping[str, ObservedNode]) -> Iterator[NodeInput]:
        """Yield the subscriptions to check."""
        is_nav2 = _is_nav2(nodes)
        for node in nodes.values():
            for subscription in node.inputs:
                if subscription.match is InputMatch.UNKNOWN or self._is_exempt(subscription):
                    continue
                if _is_spare_input(subscription, node.inputs):
                    continue
                if is_nav2:
                    parameters = parameters_of(subscription, node.parameters or {})
                    is_used = not parameters or any(each.enabled for each in parameters)
                else:
                    # Such a navigator may publish only while it drives. A gate without odometry
                    # is still worth a warning, since it never reports rest.
                    is_matched = subscription.match is InputMatch.MATCHED
                    is_used = subscription.type == topics.ODOMETRY and not is_matched
                if is_used:
                    yield subscription

    def _record(self, now_ns: int, used: Sequence[NodeInput], received: Collection[str]) -> None:
        histories = {}
        for subscription in used:
            key = subscription.node, subscription.topic
            has_data = subscription.type not in topics.STREAMS or subscription.topic in received
            if has_data and subscription.match is InputMatch.MATCHED:
                history = _History(now_ns, was_live=True)
            else:
                history = self._histories.get(key, _History(now_ns))
                history.silent_polls += 1
            histories[key] = history
        self._histories = histories

    def _verdict(self, now_ns: int, subscription: NodeInput) -> InputState:
        history = self._histories[subscription.node, subscription.topic]
        limit_ns = self._timeout_ns if history.was_live else max(self._timeout_ns, DISCOVERY_NS)
        if now_ns - history.since_ns >= limit_ns and history.silent_polls >= SILENT_POLLS:
            return InputState.DEAD
        return InputState.LIVE if history.was_live else InputState.CHECKING

    def _is_starting(
        self, now_ns: int, nodes: Mapping[str, ObservedNode], navigator: NavigatorKind
    ) -> bool:
        """Update the timer, and return whether the graph or the parameters may be incomplete."""
        if navigator is NavigatorKind.UNAVAILABLE:
            self._available_ns = None
            return True
        if self._available_ns is None:
            self._available_ns = now_ns
        is_other = navigator is NavigatorKind.OTHER and not _is_nav2(nodes)
        if is_other or now_ns - self._available_ns >= DISCOVERY_NS:
            return False
        if any(name not in nodes for name in _expected(nodes)):
            return True
        # A costmap subscribes to its sensors only when it is activated.
        costmap = nodes[topics.LOCAL_COSTMAP]
        return costmap.parameters is None or not _has_sensor(costmap.inputs)

    def _is_sensorless(self, nodes: Mapping[str, ObservedNode]) -> bool:
        costmap = nodes.get(topics.LOCAL_COSTMAP)
        if costmap is None or short_name(topics.LOCAL_COSTMAP) in self._unchecked:
            return False
        return has_no_sensor(costmap.parameters or {})

    def _gaps(self, nodes: Mapping[str, ObservedNode]) -> Iterator[str]:
        """Yield what is not checked, and why."""
        expected = _expected(nodes)
        if missing := [short_name(name) for name in expected if name not in nodes]:
            yield f"the inputs of {', '.join(missing)}: not found in the robot's namespace"
        for name, node in nodes.items():
            if name in expected and not _has_sensor(node.inputs):
                yield f'the sensors of {short_name(name)}: it subscribes to none of a known type'
            for subscription in node.inputs:
                what = f'the input {subscription.topic} of {short_name(name)}'
                if self._is_exempt(subscription):
                    yield f'{what}: it is in unchecked_inputs'
                elif subscription.match is InputMatch.UNKNOWN:
                    yield f'{what}: {subscription.detail}'


def _expected(nodes: Mapping[str, ObservedNode]) -> tuple[str, ...]:
    """Return the nodes that a complete Nav2 has."""
    localization = topics.SLAM_TOOLBOX if topics.SLAM_TOOLBOX in nodes else topics.AMCL
    return topics.LOCAL_COSTMAP, topics.COLLISION_MONITOR, localization


def _is_nav2(nodes: Mapping[str, ObservedNode]) -> bool:
    return any(name != topics.GATE for name in nodes)


def _is_spare_input(subscription: NodeInput, inputs: Sequence[NodeInput]) -> bool:
    """Return whether this is the gate's optional input for a joystick, under any name."""
    if subscription.node != topics.GATE or subscription.type not in topics.VELOCITIES:
        return False
    if subscription.topic.endswith('/cmd_vel_in_aux'):
        return True
    others = [x for x in inputs if x.type in topics.VELOCITIES and x.topic != subscription.topic]
    if subscription.topic.endswith('/cmd_vel_in') or subscription.match is InputMatch.MATCHED:
        return False
    # The graph does not tell two renamed inputs apart, so one publisher must do.
    return any(x.topic.endswith('/cmd_vel_in') or x.match is InputMatch.MATCHED for x in others)


def _has_sensor(inputs: Sequence[NodeInput]) -> bool:
    return any(subscription.type in topics.SENSORS for subscription in inputs)


def _dead_input(subscription: NodeInput, node: ObservedNode) -> DeadInput:
    parameters = parameters_of(subscription, node.parameters or {})
    return DeadInput(subscription, tuple(each.name for each in parameters if each.enabled))
