"""The detectors of the robots, from the statuses that their nodes publish on /diagnostics."""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum
import math

from swarm_consensus.core.base.values import value

# A node names each of its statuses `<node>: <stage>`.
DETECTION, PLACES, TRACKS = STAGES = ('detection', 'places', 'tracks')
OK, WARN, ERROR = 0, 1, 2  # levels of diagnostic_msgs; STALE is higher
# Nodes report once a second.
SILENT_S = 5.0
# A result is current for this long, or for this many periods of a slow detector.
CURRENT_S, CURRENT_PERIODS = 3.0, 2.0
# Any node may publish diagnostics, so the table is bounded. It fills again within a second.
STATUSES_MAX = 10_000


class DetectorState(Enum):
    """Whether a detector works; docs/views.md explains each state."""

    WORKING = 'working'
    WARNING = 'warning'
    WAITING = 'waiting'
    FAILED = 'not working'


@value
class DetectorRow:
    """
    A detector of a robot.

    :param node: node name without the namespace.
    :param topic: input image topic.
    :param problem: why the state is not `WORKING`.
    :param rate_hz: images processed per second; None if there is no current value.
    :param detections: summary of its newest result; '' if it reports none.
    :param old_s: age of that result if it is out of date, else None.
    :param age_s: its age in any case; a node reports its result only once a second.
    """

    robot: str
    node: str
    model: str
    topic: str
    state: DetectorState
    problem: str
    rate_hz: float | None
    detections: str
    old_s: float | None
    age_s: float | None = None


@value
class StageStatus:
    """
    One diagnostic status of a stage of perception.

    :param node: full name of the node, with the leading slash.
    :param values: values by key; those about recent results are missing before the first one.
    """

    node: str
    stage: str
    robot: str
    level: int
    message: str
    values: Mapping[str, str]


class Detectors:
    """Keeps the newest status of each stage. Times are seconds of one monotonic clock."""

    def __init__(self) -> None:
        self._statuses: dict[tuple[str, str], tuple[StageStatus, float]] = {}

    def add(self, status: StageStatus, now_s: float) -> None:
        """Add a status."""
        if len(self._statuses) >= STATUSES_MAX:
            self._statuses.clear()
        self._statuses[status.node, status.stage] = status, now_s

    def rows(self, namespaces: Mapping[str, str], now_s: float) -> tuple[DetectorRow, ...]:
        """
        Return the detectors of these robots.

        :param namespaces: namespace of each robot; another swarm may have robots with the same
            names.
        """
        by_robot: dict[str, list[tuple[StageStatus, float]]] = {}
        for status, received_s in self._statuses.values():
            namespace = namespaces.get(status.robot)
            if namespace is not None and status.node.startswith(namespace.rstrip('/') + '/'):
                by_robot.setdefault(status.robot, []).append((status, now_s - received_s))
        rows = []
        for statuses in by_robot.values():
            for status, age_s in statuses:
                if status.stage == DETECTION:
                    later = [
                        f'{other.stage}: {other.message}'
                        for other, other_age_s in statuses
                        if other.level != OK and other_age_s <= SILENT_S and _follows(other, status)
                    ]
                    rows.append(_row(status, age_s, sorted(later)))
        return tuple(sorted(rows, key=lambda row: (row.robot, row.node)))


def _follows(status: StageStatus, detector: StageStatus) -> bool:
    """Return whether a stage of the same robot consumes a detector's results."""
    return status.stage == TRACKS or (status.stage == PLACES and status.node == detector.node)


def _row(status: StageStatus, age_s: float, later_problems: list[str]) -> DetectorRow:
    values = status.values
    topic = values.get('topic', '')
    rate_hz, result_age_s = _number(values, 'rate_hz'), _number(values, 'result_age_s')
    current_s = max(CURRENT_S, CURRENT_PERIODS / rate_hz if rate_hz else 0.0)
    current = result_age_s is not None and result_age_s <= current_s and age_s <= SILENT_S
    state, problem = DetectorState.WORKING, ''
    if age_s > SILENT_S:
        state = DetectorState.FAILED
        problem = f'no status on /diagnostics for {age_s:.0f} s: the node has ended or is inactive'
    elif status.level > WARN:
        state, problem = DetectorState.FAILED, status.message
    elif values.get('published') == '0':
        state = DetectorState.WAITING
        what = 'frame on' if values.get('received') == '0' else 'result for'
        problem = status.message if status.level == WARN else f'no {what} {topic} yet'
    elif result_age_s is not None and not current:
        state, problem = DetectorState.WAITING, f'no result for {topic} for {result_age_s:.0f} s'
    elif status.level == WARN or later_problems:
        state = DetectorState.WARNING
        own = [status.message] if status.level == WARN else []
        problem = '; '.join(own + later_problems)
    return DetectorRow(
        robot=status.robot,
        node=status.node.rpartition('/')[2],
        model=values.get('model', '').rpartition('/')[2],
        topic=topic,
        state=state,
        problem=problem,
        rate_hz=rate_hz if current else None,
        detections=values.get('last_detections', ''),
        old_s=None if current or result_age_s is None else result_age_s + age_s,
        age_s=None if result_age_s is None else math.ceil(result_age_s + age_s),
    )


def _number(values: Mapping[str, str], key: str) -> float | None:
    """Return a value as a number; None if it is missing or invalid."""
    try:
        number = float(values.get(key, ''))
    except ValueError:
        return None
    return number if math.isfinite(number) else None
