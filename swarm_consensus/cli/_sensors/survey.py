"""Tries the settings of sensors on the messages of running robots or of a recording."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path
import sys
import time

from rclpy.node import Node

from swarm_consensus.cli._sensors.entries import SensorEntry, recorded_readings
from swarm_consensus.cli._support.validation import named_nodes
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.client.cli.own_node import create_own_node
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.ros.definitions import message_type, type_name
from swarm_consensus.core.ros.offered_qos import matching_qos
from swarm_consensus.core.ros.transform_topics import DEPTH

# The survey waits this long for a silent topic.
LISTEN_MAX_S = 8.0
_SPIN_S = 0.02
_DISCOVERY_PERIOD_S = 0.25


def check_recording(specs: Sequence[NodeSpec], path: Path) -> int:
    """Print what a recording gives each node; return the exit code, or raise CalibrationError."""
    # Imported late, since only a recording needs mcap.
    from swarm_consensus.cli._support.recorded_beliefs import opened_recording

    entries = list(map(SensorEntry, specs))
    with opened_recording(path) as bag:
        for _ in recorded_readings(bag, entries):
            if all(entry.usable or entry.is_wrong or entry.kind is None for entry in entries):
                break
    code = _report(entries, f'is not in {path.name}')
    return code if any(entry.kind or entry.problem for entry in entries) else 2


def check_running(specs: Sequence[NodeSpec], domain: int | None) -> int:
    """Print what the topics in a ROS domain give each node, and return the exit code."""
    entries = list(map(SensorEntry, specs))
    with ExitStack() as stack:
        node, executor = create_own_node(stack, domain)
        listener = _Listener(node, entries)
        end_s = time.monotonic() + LISTEN_MAX_S
        while time.monotonic() < end_s and not all(x.usable or x.is_wrong for x in entries):
            listener.subscribe()
            pause_s = time.monotonic() + _DISCOVERY_PERIOD_S
            while time.monotonic() < pause_s:
                executor.spin_once(timeout_sec=_SPIN_S)
            listener.read()
    return _report(entries, 'has no publisher that this computer sees')


class _Listener:
    """Subscribes to each topic once it has a publisher, and keeps the sensors' newest messages."""

    def __init__(self, node: Node, entries: Sequence[SensorEntry]) -> None:
        self._node = node
        self._entries = entries
        self._subscribed: set[tuple[SensorEntry, tuple[str, str]]] = set()
        self._newest: dict[SensorEntry, bytes] = {}
        # Messages are read one period late, so that the transforms of their time have arrived.
        self._previous: dict[SensorEntry, bytes] = {}

    def subscribe(self) -> None:
        for entry in self._entries:
            if entry.kind is None and (
                found := self._node.get_publishers_info_by_topic(entry.topic)
            ):
                entry.set_types(sorted({each.topic_type for each in found}))
                if entry.kind is not None:
                    take = partial(self._newest.__setitem__, entry)
                    qos = matching_qos([each.qos_profile for each in found], 1)
                    self._node.create_subscription(entry.kind, entry.topic, take, qos, raw=True)
            if entry.problem and not entry.usable:
                self._subscribe_to_inputs(entry)

    def read(self) -> None:
        for entry, data in self._previous.items():
            entry.take(data, time.time_ns())
        self._previous = dict(self._newest)

    def _subscribe_to_inputs(self, entry: SensorEntry) -> None:
        for (topic, kind), take in entry.inputs.items():
            found = self._node.get_publishers_info_by_topic(topic)
            offered = [each.qos_profile for each in found if each.topic_type == kind]
            if offered and (entry, (topic, kind)) not in self._subscribed:
                self._subscribed.add((entry, (topic, kind)))
                qos = matching_qos(offered, DEPTH)
                self._node.create_subscription(message_type(kind), topic, take, qos, raw=True)


def _report(entries: Sequence[SensorEntry], missing: str) -> int:
    lines: dict[str, list[str]] = {}
    for entry in entries:
        topic = entry.spec.parameters['topic']
        if entry.is_wrong:
            line = f'{{}}: {topic}: {entry.problem}'
        elif entry.usable and entry.kind is not None:
            line = f'  {{}}: reads {topic} as {type_name(entry.kind)}'
        elif entry.problem:
            line = f'warning: {{}}: {topic} gives no evidence: {entry.problem}'
        else:
            line = f'warning: {{}}: {topic} {"has no message" if entry.kind else missing}'
        lines.setdefault(line, []).append(entry.spec.label)
    for line, labels in lines.items():
        stream = sys.stdout if line.startswith(' ') else sys.stderr
        print(escaped(line.replace('{}', named_nodes(labels), 1)), file=stream)
    return 2 if any(entry.is_wrong for entry in entries) else 0
