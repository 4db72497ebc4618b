"""
The reports of a robot's nodes beside its status: worker, holds, clock, findings and warnings.

Reports are kept by ROS namespace, because most of them do not name their robot. Times are seconds
of one monotonic clock.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
import math
import re

from swarm_consensus.core.base.reasons import TAKES_NO_TASKS, quoted_reason
from swarm_consensus.core.base.values import value
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.health.nodes import silent_node_finding, status_findings
from swarm_consensus.features.fleet.tasks.protocol.itinerary import shown_capabilities
from swarm_consensus.features.stop.protocol.messages import Motion
from swarm_consensus.views.detectors import DETECTION, OK, SILENT_S, WARN
from swarm_consensus.views.values import DutyRow, WorkerDuty

# Any node may publish diagnostics and logs, so all tables are bounded.
NAMESPACES_MAX = 2_000
STATUSES_PER_NAMESPACE = 500
WARNINGS_MAX = 20
CHARACTERS_MAX = 400
# WorkerState.range has this default, which is no measurement.
RANGE_UNKNOWN_M = 1e9
# The pace of a simulated clock is measured over this many stamps, and counts down to this limit.
STAMPS_KEPT, PACE_MIN = 6, 0.1
_NUMBER = re.compile(r'(?<![\w.])\d+(?:\.\d+)?')


@value
class WarningLine:
    """
    A warning of a node. Repetitions that differ only in their numbers share a line.

    :param node: name of the node, relative to the robot's namespace.
    :param first_age_s: time since it first arrived; `last_age_s` since it last did.
    :param log_only: whether it came only from /rosout, which, unlike diagnostics, is not public.
    :param ended: whether a later diagnostic status no longer has it.
    """

    node: str
    severity: Severity
    text: str
    first_age_s: float
    last_age_s: float
    log_only: bool = False
    ended: bool = False


@value
class RobotDetails:
    """
    Details of one robot.

    :param version: of its package, with the commit; '' if it is not reported.
    :param range_m: how far its battery lets it drive; None if it is not reported.
    :param clock_s: estimated time of its ROS clock; None if it is not known.
    :param warnings: newest first, and ended ones last.
    :param warnings_left_out: number of older warnings.
    """

    version: str = ''
    range_m: float | None = None
    capabilities: tuple[str, ...] = ()
    clock_s: float | None = None
    warnings: tuple[WarningLine, ...] = ()
    warnings_left_out: int = 0


@dataclass(slots=True)
class _Warning:
    """A warning; `status` names the diagnostic status that has it, and is '' for a log line."""

    node: str
    severity: Severity
    text: str
    first_s: float
    last_s: float
    status: str
    ended: bool = False


@dataclass(slots=True)
class _Reports:
    """
    The newest reports in one namespace.

    :param diagnosed: the fields that come from the diagnostics of nav_worker, at `diagnosed_s`.
    :param condition: the fields that come from `worker_condition`, at `condition_s`.
    :param stamps: the newest stamps of the robot, each with the time of its arrival.
    :param findings: those of each node and subject whose status is not OK, and their arrival.
    :param inference_s: when each inference_node last reported.
    """

    worker: WorkerDuty = WorkerDuty.NONE
    worker_s: float = -math.inf
    range_m: float | None = None
    capabilities: tuple[str, ...] = ()
    diagnosed: DutyRow = field(default_factory=DutyRow)
    diagnosed_s: float = -math.inf
    condition: DutyRow = field(default_factory=DutyRow)
    condition_s: float = -math.inf
    stops: tuple[str, ...] = ()
    hold: str = ''
    motion: Motion | None = None
    has_gate: bool = False
    version: str = ''
    stamps: deque[tuple[float, float]] = field(default_factory=lambda: deque(maxlen=STAMPS_KEPT))
    warnings: dict[tuple[str, str], _Warning] = field(default_factory=dict)
    dropped: int = 0
    findings: dict[tuple[str, str], tuple[tuple[Finding, ...], float]] = field(default_factory=dict)
    inference_s: dict[str, float] = field(default_factory=dict)

    @property
    def pace(self) -> float:
        """Seconds of the robot's clock per real second; a simulation may be slower or faster."""
        if len(self.stamps) < 2:
            return 1.0
        (first_s, first_at_s), (last_s, last_at_s) = self.stamps[0], self.stamps[-1]
        # Stamps that arrive in a burst, or from a clock that was set back, measure nothing.
        if last_at_s - first_at_s < 1.0 or last_s <= first_s:
            return 1.0
        return max(PACE_MIN, (last_s - first_s) / (last_at_s - first_at_s))

    def is_recent(self, arrival_s: float, now_s: float) -> bool:
        """Return whether a report that follows the robot's clock is still current."""
        return (now_s - arrival_s) * min(self.pace, 1.0) <= SILENT_S

    def clock_s(self, now_s: float) -> float | None:
        """Return the estimated time of the robot's clock."""
        if not self.stamps or not self.is_recent(self.stamps[-1][1], now_s):
            return None
        stamp_s, arrival_s = self.stamps[-1]
        return stamp_s + (now_s - arrival_s) * self.pace

    def add_findings(
        self, node: str, subject: str, found: tuple[Finding, ...], now_s: float
    ) -> None:
        """Replace the findings of a diagnostic status; `node` has no namespace."""
        if len(self.findings) + len(self.inference_s) > STATUSES_PER_NAMESPACE:
            # Nodes that run fill the tables again within a second.
            self.findings.clear()
            self.inference_s.clear()
        self.findings.pop((node, subject), None)
        if found:
            self.findings[node, subject] = found, now_s
        if subject == DETECTION or subject.startswith('inference of '):
            self.inference_s[node] = now_s

    def end_warnings(self, status: str) -> None:
        """Mark the warnings of a diagnostic status as ended; those that last are added again."""
        for each in self.warnings.values():
            each.ended |= each.status == status


class RobotReports:
    """Keeps the reports of all namespaces. It is not thread-safe."""

    def __init__(self) -> None:
        self._reports: dict[str, _Reports] = {}

    def _of(self, namespace: str) -> _Reports:
        key = namespace.rstrip('/')
        # The dictionary is ordered by the last report, so that the stalest namespace is dropped.
        known = self._reports.pop(key, None)
        reports = self._reports[key] = known or _Reports()
        if len(self._reports) > NAMESPACES_MAX:
            del self._reports[next(iter(self._reports))]
        return reports

    # -- inputs ------------------------------------------------------------------------------------

    def add_worker(
        self,
        namespace: str,
        duty: WorkerDuty,
        range_m: float,
        capabilities: Iterable[str],
        now_s: float,
    ) -> None:
        """Add a message of the topic `worker`."""
        reports = self._of(namespace)
        reports.worker, reports.worker_s = duty, now_s
        on_duty = duty is WorkerDuty.ON
        reports.range_m = range_m if on_duty and 0.0 <= range_m < RANGE_UNKNOWN_M else None
        if on_duty:
            reports.capabilities = shown_capabilities(capabilities)

    def add_condition(
        self, namespace: str, battery: float, code: str, reason: str, now_s: float
    ) -> None:
        """Add a message of the topic `worker_condition`."""
        reports = self._of(namespace)
        # The message has more digits than a view shows, and each change is sent to the browser.
        level = round(battery, 2) if 0.0 <= battery <= 1.0 else None
        code, reason = code[:CHARACTERS_MAX], reason[:CHARACTERS_MAX]
        reports.condition = DutyRow(battery=level, code=code, reason=reason)
        reports.condition_s = now_s

    def add_hold(
        self, namespace: str, stops: Iterable[str], reason: str, motion: int, *, has_gate: bool
    ) -> None:
        """Add a message of the topic `stop_state`; an invalid motion counts as not reported."""
        reports = self._of(namespace)
        reports.stops = tuple(stops)
        reports.hold = reason
        reports.motion = next((each for each in Motion if each == motion), None)
        reports.has_gate = has_gate

    def add_consensus(
        self, node: str, version: str, findings: Iterable[Finding], stamp_s: float, now_s: float
    ) -> None:
        """Add the diagnostic status of a consensus_node, given its full name."""
        reports = self._of(node.rpartition('/')[0])
        reports.version = version[:CHARACTERS_MAX]
        reports.stamps.append((stamp_s, now_s))
        reports.end_warnings(node)
        for each in findings:
            # The node logs the same text, so the two share a line.
            self.add_warning(node, each.severity, str(each), now_s, status=node)

    def add_status(
        self, name: str, level: int, message: str, values: Mapping[str, str], now_s: float
    ) -> None:
        """Add any other diagnostic status; its name is `<full name of the node>: <part>`."""
        node, _, part = name.partition(': ')
        node = '/' + node.lstrip('/')
        namespace, _, short = node.rpartition('/')
        reports = self._of(namespace)
        reports.end_warnings(name)
        # The findings of a consensus_node also follow from its swarm status. A worker that takes
        # no tasks during a fleet stop has no problem.
        stopped = part == 'worker' and level == WARN and bool(reports.stops)
        faulty = level != OK and not part.startswith('swarm ') and not stopped
        found = status_findings(short, part, message, values.get('findings', '')) if faulty else ()
        reports.add_findings(short, part, found, now_s)
        if level != OK:
            severity = Severity.WARNING if level == WARN else Severity.ERROR
            self.add_warning(node, severity, message, now_s, status=name)
        if part == 'worker' and 'task' in values:
            reports.diagnosed_s = now_s
            reports.diagnosed = DutyRow(
                task=values['task'],
                refusal=quoted_reason(TAKES_NO_TASKS, message) if level == WARN else '',
                overdue=message if level > WARN else '',
                battery=_fraction(values.get('battery', '')),
                charging=(values['charging'], message) if 'charging' in values else ('', ''),
            )

    def add_warning(
        self, node: str, severity: Severity, text: str, now_s: float, status: str = ''
    ) -> None:
        """
        Add a warning or an error of a node, given its full name.

        :param status: name of the diagnostic status that has it; '' for a line of /rosout.
        """
        if len(text) > CHARACTERS_MAX:
            text = f'{text[:CHARACTERS_MAX]} ... ({len(text) - CHARACTERS_MAX} more characters)'
        reports = self._of(node.rpartition('/')[0])
        key = node, _NUMBER.sub('', text)
        before = reports.warnings.pop(key, None)
        first_s = now_s if before is None else before.first_s
        status = status or ('' if before is None else before.status)
        reports.warnings[key] = _Warning(node, severity, text, first_s, now_s, status)
        if len(reports.warnings) > WARNINGS_MAX:
            del reports.warnings[next(iter(reports.warnings))]
            reports.dropped += 1

    # -- snapshots ---------------------------------------------------------------------------------

    def duty(self, namespace: str, now_s: float) -> DutyRow:
        """Return the current duty of a robot; reports that are out of date do not count."""
        reports = self._reports.get(namespace.rstrip('/')) or _Reports()
        diagnosed = now_s - reports.diagnosed_s <= SILENT_S
        worker = reports.worker
        if worker is not WorkerDuty.NONE and not reports.is_recent(reports.worker_s, now_s):
            worker = WorkerDuty.SILENT
        row = reports.diagnosed if diagnosed else DutyRow()
        if reports.is_recent(reports.condition_s, now_s):
            told = reports.condition
            battery = row.battery if told.battery is None else told.battery
            row = replace(row, battery=battery, code=told.code, reason=told.reason)
        row = replace(row, motion=reports.motion, has_gate=reports.has_gate)
        return replace(row, worker=worker, stops=reports.stops, hold=reports.hold)

    def findings(self, namespace: str, now_s: float) -> list[Finding]:
        """Return the current findings of a robot, except those of its swarm status."""
        reports = self._reports.get(namespace.rstrip('/')) or _Reports()
        current = (
            x for _, (x, at_s) in sorted(reports.findings.items()) if now_s - at_s <= SILENT_S
        )
        # If consensus_node is silent too, it is the diagnostics that do not arrive.
        heard_s = reports.stamps[-1][1] if reports.stamps else -math.inf
        silent = sorted(x for x, at_s in reports.inference_s.items() if heard_s - at_s > SILENT_S)
        return [*map(silent_node_finding, silent), *(each for found in current for each in found)]

    def details(self, namespace: str, namespaces: Collection[str], now_s: float) -> RobotDetails:
        """
        Return the details of a robot, with the warnings of all nodes in and below its namespace.

        :param namespaces: of all robots, since one may be inside another.
        """
        own = namespace.rstrip('/') + '/'
        inner = tuple(
            each + '/' for each in namespaces if each.startswith(own) and each != namespace
        )
        below = [
            reports
            for key, reports in self._reports.items()
            if f'{key}/'.startswith(own) and not f'{key}/'.startswith(inner)
        ]
        warnings = sorted(
            (each for reports in below for each in reports.warnings.values()),
            key=lambda each: -each.last_s,
        )
        # Lasting warnings repeat, so an order by their last arrival would change all the time.
        shown = sorted(warnings[:WARNINGS_MAX], key=lambda each: (each.ended, -each.first_s))
        reports = self._reports.get(namespace.rstrip('/')) or _Reports()
        return RobotDetails(
            version=reports.version,
            range_m=reports.range_m if reports.is_recent(reports.worker_s, now_s) else None,
            capabilities=reports.capabilities,
            clock_s=reports.clock_s(now_s),
            warnings=tuple(
                WarningLine(
                    each.node.removeprefix(own),
                    each.severity,
                    each.text,
                    now_s - each.first_s,
                    now_s - each.last_s,
                    not each.status,
                    each.ended,
                )
                for each in shown
            ),
            warnings_left_out=len(warnings) - len(shown) + sum(each.dropped for each in below),
        )


def _fraction(text: str) -> float | None:
    try:
        number = float(text)
    except ValueError:
        return None
    return number if 0.0 <= number <= 1.0 else None
