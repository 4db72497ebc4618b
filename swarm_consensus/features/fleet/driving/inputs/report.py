"""The result of the check, and the words of its findings."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from enum import Enum, auto

from swarm_consensus.core.base.values import value
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.features.fleet.driving.finding_kinds import NAV2_INPUT_DEAD
from swarm_consensus.features.fleet.driving.inputs import topics
from swarm_consensus.features.fleet.driving.inputs.topics import InputMatch, NodeInput
from swarm_consensus.features.fleet.driving.protocol.refusal import BLIND, SENSORS_OFF, TaskRefusal

# The subject of the diagnostic status, and the key of its value with one line for each gap.
INPUTS_SUBJECT = 'inputs'
UNCHECKED_KEY = 'unchecked'

_ON_PURPOSE = 'if that is intended, add "{}" to worker.unchecked_inputs in swarm.yaml'


class InputState(Enum):
    """What the check says about a robot."""

    LIVE = auto()
    # The navigator cannot be examined, so the robot drives without the check.
    UNCHECKED = auto()
    # The robot waits some seconds for the first messages and parameters.
    CHECKING = auto()
    # Sensors are silent at a dock. The robot may undock, but not drive.
    OFF_AT_DOCK = auto()
    DEAD = auto()


_REFUSAL_CODES = {
    InputState.CHECKING: 'starting',
    InputState.OFF_AT_DOCK: SENSORS_OFF,
    InputState.DEAD: BLIND,
}


@value
class InputReport:
    """
    The state of a robot's inputs.

    :param text: the state in words.
    :param unchecked: what was not checked, each as `<what>: <why>`.
    """

    state: InputState
    text: str
    findings: tuple[Finding, ...] = ()
    unchecked: tuple[str, ...] = ()

    def refusal(self, *, by_odometry: bool) -> TaskRefusal | None:
        """Return why the robot must not drive; with `by_odometry`, its localization is silent."""
        if code := _REFUSAL_CODES.get(self.state):
            return TaskRefusal(code, self.text)
        if by_odometry:
            return TaskRefusal(SENSORS_OFF, 'the localization sends no transform at the dock')
        return None


CHECKING = InputReport(InputState.CHECKING, "it is checking the inputs of the robot's Nav2")


@value
class DeadInput:
    """A subscription that gets no data, and the parameters that name its topic."""

    subscription: NodeInput
    parameters: tuple[str, ...]

    @property
    def is_silent_sensor(self) -> bool:
        """Whether a sensor is connected, but sends nothing."""
        subscription = self.subscription
        return subscription.match is InputMatch.MATCHED and subscription.type in topics.SENSORS


def input_finding(text: str, fix: str, severity: Severity = Severity.ERROR) -> Finding:
    """Return a finding about an input."""
    return NAV2_INPUT_DEAD.finding(text, fix, severity)


def sensorless_finding() -> Finding:
    """Return the finding about a local costmap without a sensor."""
    fix = (
        'give it an enabled obstacle layer with observation_sources, and check that its '
        f"parameters apply in the robot's namespace; {_ON_PURPOSE.format('local_costmap')}"
    )
    return input_finding('local_costmap uses no sensor, so it shows no obstacle', fix)


def dead_input_findings(dead: Sequence[DeadInput], severity: Severity) -> Iterator[Finding]:
    """Yield one finding for each cause, with all nodes that it affects."""
    by_cause: dict[str, list[DeadInput]] = defaultdict(list)
    for entry in dead:
        by_cause[_cause(entry.subscription)].append(entry)
    for cause, entries in by_cause.items():
        nodes = [short_name(entry.subscription.node) for entry in entries]
        verb = 'reads' if len(nodes) == 1 else 'read'
        fixes = [*dict.fromkeys(map(_fix, entries))]
        subscription = entries[0].subscription
        if subscription.match is InputMatch.NO_PUBLISHER and not subscription.candidate:
            fixes.append(_ON_PURPOSE.format(subscription.topic))
        elif subscription.candidate and subscription.type == topics.SCAN and topics.AMCL in nodes:
            fixes.append('with nav2_robot.launch.py, set only topics.scan in swarm.yaml instead')
        yield input_finding(f'{", ".join(nodes)} {verb} {cause}', '; '.join(fixes), severity)


def short_name(node: str) -> str:
    """Return the name of a node without the namespace that a costmap has."""
    return node.rpartition('/')[2]


def _cause(subscription: NodeInput) -> str:
    topic = subscription.topic
    match subscription.match:
        case InputMatch.NO_PUBLISHER:
            return f'{topic}, which has no publisher'
        case InputMatch.OTHER_TYPE:
            return f'{topic} as {subscription.type}, but it is published as {subscription.detail}'
        case InputMatch.OTHER_QOS:
            return f'{topic}, whose publisher has an incompatible QoS ({subscription.detail})'
        case _:
            return f'{topic}, whose publisher sends nothing'


def _fix(dead: DeadInput) -> str:
    subscription = dead.subscription
    node = short_name(subscription.node)
    if subscription.match is InputMatch.MATCHED:
        return 'check the sensor and its driver, or raise worker.sensor_timeout for a slow one'
    if subscription.match is InputMatch.OTHER_QOS:
        return 'make the publisher as reliable and durable as the subscription'
    if subscription.type in topics.VELOCITIES:
        if subscription.match is InputMatch.OTHER_TYPE:
            return "give all of Nav2's nodes the same enable_stamped_cmd_vel"
        if subscription.node == topics.GATE:
            return f'start Nav2 with nav2_robot.launch.py, or remap it to {subscription.topic}'
    target = subscription.candidate or f'a published topic of type {subscription.type}'
    if subscription.node == topics.GATE:
        return f'set topics.odom in swarm.yaml to {target}'
    if dead.parameters:
        return f'set {", ".join(dead.parameters)} of {node} to {target}'
    return f'remap that topic of {node} to {target}'
