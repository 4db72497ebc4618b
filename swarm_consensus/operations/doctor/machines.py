"""Examines the machines of the robots: clocks, disks and kernel buffers."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
import os

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.machine import (
    MachineReport,
    MachineWatch,
    full_disk,
    slow_disk,
    why_temporary,
)
from swarm_consensus.core.node.consensus_settings import folder_from
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.storage.errors import StorageError
from swarm_consensus.core.subjects.belief_health import listed, seconds
from swarm_consensus.operations.doctor.examination import Examination
from swarm_consensus.operations.doctor.statuses import NodeStatus
from swarm_consensus.operations.file_findings import buffer_findings, needs_buffers
from swarm_consensus.views.values import SwarmView

# Tracks refuse stamps that are 2 s ahead, and two robots may be off in opposite directions.
CLOCK_TOLERANCE_S = 1.0
# A single message may have been delayed for any time.
CLOCK_SAMPLES_MIN = 2
# A typical write that takes as long as the default heartbeat period.
WRITE_S_MAX = 0.1
_SYNCHRONIZE = 'synchronize the clocks with chrony or systemd-timesyncd'


@dataclass(frozen=True, slots=True)
class LocalStorage:
    """
    The storage of the swarm on this machine.

    :param reports: a report for each robot of the file whose storage directory is here.
    :param holds_all: whether the directories that the robots report are all here.
    :param file_is_temporary: whether the swarm.yaml is in a place that does not last.
    """

    reports: Mapping[str, MachineReport]
    holds_all: bool
    file_is_temporary: bool


def observe_storage(
    swarm: Swarm | None, statuses: Mapping[str, Sequence[NodeStatus]]
) -> LocalStorage:
    """Look for the storage directories of the robots on this machine."""
    reported = [x.machine for each in statuses.values() for x in each if x.machine is not None]
    return LocalStorage(
        reports=_local_reports(swarm),
        holds_all=all(os.path.isdir(report.directory) for report in reported),
        file_is_temporary=swarm is not None and bool(why_temporary(swarm.file)),
    )


def examine_machines(
    swarm: Swarm | None,
    view: SwarmView,
    statuses: Mapping[str, Sequence[NodeStatus]],
    storage: LocalStorage,
) -> Examination:
    """
    Examine the machines of the robots that are heard, and this one for robots that have run here.

    :param statuses: the diagnostic statuses of each robot that is heard.
    """
    sources = {robot: x for robot, each in statuses.items() for x in each if x.machine is not None}
    reports = {robot: each.machine for robot, each in sources.items() if each.machine is not None}
    here = {x: each for x, each in storage.reports.items() if x not in reports}
    clocks_s = {
        robot: each.clock_s
        for robot, each in sources.items()
        if each.clock_s is not None and each.count >= CLOCK_SAMPLES_MIN
    }
    trips_s = [row.round_trip_s or 0.0 for row in view.link_rows]
    findings = list(clock_findings(clocks_s, CLOCK_TOLERANCE_S + max(trips_s, default=0.0)))
    # Running robots report these by themselves.
    for robot, report in here.items():
        findings += [
            replace(x, robots=(robot,)) for x in full_disk(report.directory, report.free_bytes)
        ]
    reports |= here
    slow = {robot for each in view.findings if each.code == 'disk-slow' for robot in each.robots}
    # In a trial, the swarm is on this machine, and its file lasts no longer than its data.
    trial = storage.holds_all and storage.file_is_temporary
    for robot, report in sorted(reports.items()):
        found = [] if trial or not report.temporary else [_temporary(report)]
        if (report.write_s or 0.0) > WRITE_S_MAX and robot not in slow:
            found.append(slow_disk(report.write_s or 0.0, 'about'))
        if swarm is not None:
            robots = max(len(swarm.robots), len(statuses))
            found += buffer_findings(swarm.network, robots, report.kernel)
        findings += [replace(each, robots=(robot,)) for each in found]
    buffered = swarm is not None and needs_buffers(swarm.network)
    gaps = {
        'the disk of {}: no report of the machine arrives': statuses.keys() - reports.keys(),
        'the clock of {}: too few reports of the machine arrive': statuses.keys() - clocks_s.keys(),
        'the speed of the disk of {}: no write was measured': [
            robot for robot, report in reports.items() if report.write_s is None
        ],
        'the kernel buffers of {}: the system hides their limits': [
            robot for robot, report in reports.items() if buffered and report.kernel is None
        ],
        'whether the storage of {} is persistent: swarm.yaml is temporary too, as in a trial': [
            robot for robot, report in reports.items() if trial and report.temporary
        ],
    }
    unexamined = (text.format(listed(robots)) for text, robots in gaps.items() if robots)
    return Examination(tuple(findings), tuple(unexamined))


def clock_findings(ahead_s: Mapping[str, float], tolerance_s: float) -> Iterator[Finding]:
    """
    Yield a finding for each clock that differs from most others. This machine wins a tie.

    :param ahead_s: by how much the clock of each robot is ahead of this machine's.
    """
    clocks_s = [0.0, *ahead_s.values()]
    usual_s = max(clocks_s, key=lambda one: sum(abs(one - x) <= tolerance_s for x in clocks_s))
    if abs(usual_s) > tolerance_s:
        text = f'the clock of this machine is {_difference(-usual_s)} those of the robots'
        yield Finding('clocks-apart', text, _SYNCHRONIZE)
    for robot, clock_s in sorted(ahead_s.items()):
        if abs(clock_s - usual_s) > tolerance_s:
            text = f'the clock of {robot} is {_difference(clock_s - usual_s)} the others'
            yield Finding('clocks-apart', text, _SYNCHRONIZE, robots=(robot,))


def _difference(ahead_s: float) -> str:
    return f'{seconds(round(abs(ahead_s) * 1e9))} {"ahead of" if ahead_s > 0 else "behind"}'


def _temporary(report: MachineReport) -> Finding:
    return Finding(
        'disk-temporary',
        f'the storage directory {report.temporary}',
        'set `storage: {folder: ...}` to a persistent directory, and move the data there while '
        f'the robot is stopped (now {report.directory})',
    )


def _local_reports(swarm: Swarm | None) -> dict[str, MachineReport]:
    """Return a report for each robot whose storage directory is on this machine."""
    if swarm is None:
        return {}
    reports = {}
    for robot in swarm.robots:
        values = {'swarm': swarm.name, 'robot': robot.name, 'storage_folder': swarm.storage_folder}
        try:
            directory = folder_from(values)
        except StorageError:
            continue  # a user without a home directory has run no robot there
        if os.path.isdir(directory):
            reports[robot.name] = MachineWatch(directory).report()
    return reports
