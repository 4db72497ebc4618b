"""Examines the machines of the robots: clocks, disks, Wi-Fi and kernel buffers."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, replace
import os
import shlex

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.decide.beliefs.belief_problems import seconds
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import DISK_SLOW
from swarm_consensus.core.health.machine import (
    MachineMonitor,
    MachineReport,
    full_disk_findings,
    slow_disk_finding,
    why_temporary,
)
from swarm_consensus.core.health.wifi import PowerSaving
from swarm_consensus.core.ros.node.consensus_settings import folder_from
from swarm_consensus.core.ros.processes.middleware import stays_here
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.storage.errors import StorageError
from swarm_consensus.operations.doctor.examination import Examination
from swarm_consensus.operations.doctor.statuses import NodeStatus
from swarm_consensus.operations.file_findings import buffer_findings, needs_buffers
from swarm_consensus.operations.finding_kinds import CLOCKS_APART, DISK_TEMPORARY, WIFI_POWER_SAVING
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
    received = {robot: each.machine for robot, each in sources.items() if each.machine is not None}
    only_here = {robot: each for robot, each in storage.reports.items() if robot not in received}
    reports = received | only_here
    clocks_s = _measured_clocks_s(sources)
    # In a trial, the swarm is on this machine, and its file lasts no longer than its data.
    trial = storage.holds_all and storage.file_is_temporary

    findings = list(clock_findings(clocks_s, CLOCK_TOLERANCE_S + _longest_round_trip_s(view)))
    # Running robots report a full disk by themselves.
    for robot, report in only_here.items():
        findings += _about(robot, full_disk_findings(report.directory, report.free_bytes))
    for robot, report in sorted(reports.items()):
        findings += _about(robot, _disk_findings(robot, report, view, trial=trial))
        if swarm is not None:
            robots = max(len(swarm.robots), len(statuses))
            findings += _about(robot, buffer_findings(swarm.network, robots, report.kernel))

    unexamined = _unexamined(swarm, statuses.keys(), reports, clocks_s.keys(), trial=trial)
    wifi = _examine_wifi(swarm, reports, holds_all=storage.holds_all)
    return Examination((*findings, *wifi.findings), (*unexamined, *wifi.unexamined))


def _examine_wifi(
    swarm: Swarm | None, reports: Mapping[str, MachineReport], *, holds_all: bool
) -> Examination:
    """
    Examine the power saving of the Wi-Fi interfaces that may carry frames.

    :param holds_all: whether all robots seem to be on this machine; it counts only without a file.
    """
    if holds_all if swarm is None else _stays_on_one_machine(swarm):
        return Examination()
    findings = []
    unknown = []
    for robot, report in sorted(reports.items()):
        state = report.power_saving or PowerSaving()
        findings += _about(robot, map(_power_saving, _link_interfaces(swarm, state.enabled)))
        if _link_interfaces(swarm, state.unknown):
            unknown.append(robot)
    gap = f'the Wi-Fi power saving of {listed(unknown)}: the driver does not report it'
    return Examination(tuple(findings), (gap,) if unknown else ())


def _stays_on_one_machine(swarm: Swarm) -> bool:
    network = swarm.network
    return stays_here(network) and not network.routers and not network.zenoh_config


def _link_interfaces(swarm: Swarm | None, names: Iterable[str]) -> list[str]:
    """Return the interfaces that `network.interface` permits; an address may be on any."""
    chosen = '' if swarm is None else swarm.network.interface
    is_name = bool(chosen) and not chosen.replace('.', '').isdecimal()
    return [name for name in names if not is_name or name == chosen]


def _power_saving(interface: str) -> Finding:
    return WIFI_POWER_SAVING.finding(
        f'{interface} saves power, so frames and stops for it can wait 100 ms or more',
        f'run `sudo iw dev {shlex.quote(interface)} set power_save off`; to keep it off with '
        'NetworkManager, set `wifi.powersave = 2` under `[connection]` in '
        '/etc/NetworkManager/conf.d/wifi-powersave-off.conf',
    )


def _about(robot: str, findings: Iterable[Finding]) -> list[Finding]:
    return [replace(each, robots=(robot,)) for each in findings]


def _measured_clocks_s(sources: Mapping[str, NodeStatus]) -> dict[str, float]:
    """Return by how much each robot's clock is ahead, where enough reports have arrived."""
    return {
        robot: each.clock_s
        for robot, each in sources.items()
        if each.clock_s is not None and each.count >= CLOCK_SAMPLES_MIN
    }


def _longest_round_trip_s(view: SwarmView) -> float:
    return max((row.round_trip_s or 0.0 for row in view.link_rows), default=0.0)


def _disk_findings(
    robot: str, report: MachineReport, view: SwarmView, *, trial: bool
) -> Iterator[Finding]:
    """Yield the findings of a temporary disk, and of a slow one that the robot does not report."""
    if report.temporary and not trial:
        yield _temporary(report)
    if report.write_s is not None and report.write_s > WRITE_S_MAX:
        if not any(each.code == DISK_SLOW.code and robot in each.robots for each in view.findings):
            yield slow_disk_finding(report.write_s, 'about')


def _unexamined(
    swarm: Swarm | None,
    heard: Set[str],
    reports: Mapping[str, MachineReport],
    with_clock: Set[str],
    *,
    trial: bool,
) -> tuple[str, ...]:
    """Return a text for each check that lacks its data, with the robots that it affects."""
    buffered = swarm is not None and needs_buffers(swarm.network)
    gaps: dict[str, Collection[str]] = {
        'the disk of {}: no report of the machine arrives': heard - reports.keys(),
        'the clock of {}: too few reports of the machine arrive': heard - with_clock,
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
    return tuple(text.format(listed(robots)) for text, robots in gaps.items() if robots)


def clock_findings(ahead_s: Mapping[str, float], tolerance_s: float) -> Iterator[Finding]:
    """
    Yield a finding for each clock that differs from most others. This machine wins a tie.

    :param ahead_s: by how much the clock of each robot is ahead of this machine's.
    """
    clocks_s = [0.0, *ahead_s.values()]
    usual_s = max(clocks_s, key=lambda one: sum(abs(one - x) <= tolerance_s for x in clocks_s))
    if abs(usual_s) > tolerance_s:
        text = f'the clock of this machine is {_difference(-usual_s)} those of the robots'
        yield CLOCKS_APART.finding(text, _SYNCHRONIZE)
    for robot, clock_s in sorted(ahead_s.items()):
        if abs(clock_s - usual_s) > tolerance_s:
            text = f'the clock of {robot} is {_difference(clock_s - usual_s)} the others'
            yield CLOCKS_APART.finding(text, _SYNCHRONIZE, robots=(robot,))


def _difference(ahead_s: float) -> str:
    return f'{seconds(round(abs(ahead_s) * SECOND))} {"ahead of" if ahead_s > 0 else "behind"}'


def _temporary(report: MachineReport) -> Finding:
    return DISK_TEMPORARY.finding(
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
            reports[robot.name] = MachineMonitor(directory).report()
    return reports
