"""What a station reports about itself: in its log, on /diagnostics, and to clients."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
import time

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue
from rclpy.node import Node

from swarm_consensus.core.client.refusals import REFUSALS_TOPIC
from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.core.radio.keys.rights import RIGHTS, STOP_ROBOTS
from swarm_consensus.core.ros.processes.host_names import HostNames
from swarm_consensus.core.ros.qos import reliable_qos
from swarm_consensus.features.admin.access.messages import announcement_label
from swarm_consensus.features.admin.stations.node.mirrors import RobotMirrors
from swarm_consensus.features.admin.stations.protocol.caller import SILENT
from swarm_consensus.features.admin.stations.status_values import LACKED_RIGHTS, ONLY_ROBOTS, REASON

PERIOD_S = 1.0
# Time to hear the robots after the start, before their absence is a problem.
START_S = 3.0
# A problem that persists is not logged again. One that recurs is, at most this often.
REPEAT_S = 30.0
NAMED_MAX = 5


def _named(names: Sequence[str]) -> str:
    more = len(names) - NAMED_MAX
    return ', '.join(names[:NAMED_MAX]) + (f' and {more} more' if more > 0 else '')


def _by_reason(reasons: Mapping[str, str], verdict: str) -> list[str]:
    names: dict[str, list[str]] = {}
    for name, reason in sorted(reasons.items()):
        names.setdefault(reason, []).append(name)
    return [f'{verdict}: {_named(each)}: {reason}' for reason, each in names.items()]


def _summary(mirrors: RobotMirrors) -> str:
    summary = f'mirrors {_named(mirrors.mirrored) or "no robot"}'
    if mirrors.local:
        summary += f'; on this graph already: {_named(mirrors.local)}'
    return summary


class StationReport:
    """
    Publishes the state of a station, and logs its changes.

    :param link_problems: returns what impairs the link.
    :param peers: the static peers of the link.
    :ivar key_heads: the digest of the last change of keys that each robot has announced.
    :ivar keyring: the keys as the station knows them; None without keys.
    """

    def __init__(
        self,
        node: Node,
        swarm: str,
        name: str,
        link_problems: Callable[[], Iterable[str]],
        peers: Iterable[str] = (),
    ) -> None:
        self._peer_names = HostNames(peers)
        self._node = node
        self._swarm = swarm
        self._name = name
        self._link_problems = link_problems
        self._diagnostics = node.create_publisher(DiagnosticArray, '/diagnostics', reliable_qos(10))
        self._refusals = node.create_publisher(DiagnosticStatus, REFUSALS_TOPIC, reliable_qos(10))
        self._started_at = time.monotonic() + START_S
        self._due_at = 0.0
        self._refused: dict[str, str] = {}
        self._summary = ''
        self.key_heads: dict[str, bytes] = {}
        self.keyring: Keyring | None = None
        # When each problem was last seen.
        self._seen: dict[str, float] = {}

    def warn(self, text: str) -> None:
        """Log a problem, unless it has occurred lately."""
        if text not in self._seen:
            self._node.get_logger().warning(text)
        self._seen[text] = time.monotonic()

    def update(self, mirrors: RobotMirrors) -> None:
        """Publish if that is due; call it often, since new refusals are due at once."""
        now = time.monotonic()
        refused = mirrors.refusals()
        if refused and (refused != self._refused or now >= self._due_at):
            self._refusals.publish(self._status(DiagnosticStatus.WARN, 'refused', refused))
        self._refused = refused
        if now >= self._due_at:
            self._due_at = now + PERIOD_S
            self._seen = {text: at for text, at in self._seen.items() if now - at < REPEAT_S}
            self._diagnose(mirrors, started=now >= self._started_at)

    def _diagnose(self, mirrors: RobotMirrors, started: bool) -> None:
        """Log what is new, and publish the status on /diagnostics."""
        problems = self._problems(mirrors, started)
        for problem in problems:
            self.warn(problem)
        summary = _summary(mirrors)
        if summary != self._summary and (started or mirrors.mirrored):
            self._summary = summary
            self._node.get_logger().info(summary)
        if not mirrors.heard:
            level = DiagnosticStatus.ERROR if started else DiagnosticStatus.WARN
        else:
            level = DiagnosticStatus.WARN if problems else DiagnosticStatus.OK
        values = self._mirror_values(mirrors) | self._key_values()
        message = DiagnosticArray(
            status=[self._status(level, '; '.join(problems) or summary, values)]
        )
        message.header.stamp = self._node.get_clock().now().to_msg()
        self._diagnostics.publish(message)

    def _problems(self, mirrors: RobotMirrors, started: bool) -> list[str]:
        problems = list(self._link_problems())
        if started and not mirrors.heard:
            problems.append('no robot is heard')
        if mirrors.lost or not mirrors.heard:
            problems += self._peer_names.problems()
        problems += _by_reason(mirrors.lost, 'not heard')
        problems += _by_reason(self._refused, 'refused')
        problems += mirrors.problems()
        return problems

    def _mirror_values(self, mirrors: RobotMirrors) -> dict[str, str]:
        """Return the diagnostic values that say which robots are reached."""
        values = {
            'swarm': self._swarm,
            'mirrored': ' '.join(mirrors.mirrored),
            'on this graph': ' '.join(mirrors.local),
            'not heard': ' '.join(sorted(mirrors.lost)),
            'open calls': str(len(mirrors.calls)),
        }
        values |= {REASON + robot: why for robot, why in mirrors.lost.items() if why != SILENT}
        if mirrors.only_robots:
            values[ONLY_ROBOTS] = ' '.join(mirrors.only_robots)
        return values

    def _key_values(self) -> dict[str, str]:
        """Return the diagnostic values of this station's rights and of the robots' keys."""
        values = {}
        if (keyring := self.keyring) and (role := keyring.role(self._name)) in keyring.roles:
            held = {STOP_ROBOTS, *(each.partition(':')[0] for each in keyring.roles[role])}
            values[LACKED_RIGHTS] = ' '.join(each for each in RIGHTS if each not in held)
        for robot, head in sorted(self.key_heads.items()):
            label = announcement_label(head)
            values[label] = f'{values.get(label, "")} {robot}'.lstrip()
        return values

    def _status(self, level: bytes, text: str, values: Mapping[str, str]) -> DiagnosticStatus:
        return DiagnosticStatus(
            level=level,
            name=f'{self._node.get_name()}: station',
            message=text,
            hardware_id=self._name,
            values=[KeyValue(key=key, value=value) for key, value in values.items()],
        )

    def destroy(self) -> None:
        """Destroy the publishers."""
        self._node.destroy_publisher(self._diagnostics)
        self._node.destroy_publisher(self._refusals)
