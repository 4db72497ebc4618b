"""The examination of the network: assigns the evidence of a survey to the robots."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
import os

from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.health.finding_kinds import (
    LINK_PROBLEM,
    NO_PROGRESS,
    NO_QUORUM,
    NO_SPARE_VOTER,
)
from swarm_consensus.core.ros.processes import cyclone
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.operations.doctor.examination import Examination, Scope, absent_robots
from swarm_consensus.operations.doctor.network import host_causes
from swarm_consensus.operations.doctor.network.between_robots import link_findings
from swarm_consensus.operations.doctor.network.evidence import HostEvidence
from swarm_consensus.operations.doctor.network.ports import (
    LinkChannel,
    channel_of,
    configured_elsewhere,
    uses_multicast,
)
from swarm_consensus.operations.doctor.network.survey import NetworkSurvey, survey_network
from swarm_consensus.operations.doctor.separation import separated_robots
from swarm_consensus.operations.finding_kinds import DISCOVERY_RANGE, NO_NETWORK, ROBOT_ABSENT
from swarm_consensus.views.values import SwarmView

# Robots announce themselves within this time, and the kernel gives up on a neighbour.
SURVEY_S_MIN = 4.0
_CLUES_MAX = 3
_RUN_THERE = 'on its machine, run `swarm up swarm.yaml`; if it runs, `swarm doctor swarm.yaml`'
# A robot reports these about a peer that it hears badly or not at all.
_SYMPTOMS = frozenset({LINK_PROBLEM.code, NO_PROGRESS.code, NO_QUORUM.code, NO_SPARE_VOTER.code})


@dataclass(frozen=True, slots=True)
class NetworkObservation:
    """A survey, and the view of the swarm at its end."""

    survey: NetworkSurvey
    view: SwarmView


def observe_network(scope: Scope) -> NetworkObservation | None:
    """
    Survey the network. It runs in a thread of its own, and returns by `scope.deadline_s`.

    :return: None if the file does not determine the ports, or keeps the swarm on this machine.
    """
    swarm = scope.swarm
    network = swarm.network if swarm else NetworkSettings()
    if swarm and configured_elsewhere(network):
        return None
    if swarm and not _reaches_out(network) and not any(robot.host for robot in swarm.robots):
        return None
    survey = survey_network(scope, network)
    return NetworkObservation(survey, scope.look())


def examine_network(swarm: Swarm | None, observation: NetworkObservation | None) -> Examination:
    """Return the faults of the network that the result of `observe_network` shows."""
    network = swarm.network if swarm else NetworkSettings()
    if swarm and (setting := configured_elsewhere(network)):
        return Examination(unexamined=(f'the network: {setting} determines its hosts and ports',))
    if observation is None:
        return Examination()
    view = observation.view
    surveyed = _examine_survey(swarm, observation.survey, view)
    found = list(surveyed.findings)
    if not any(row.heard for row in view.robots):
        found = _as_errors(found, view)
    explained = {robot for each in found for robot in each.robots} | separated_robots(view)
    found += link_findings(view, explained)
    unexamined = (*observation.survey.unexamined, *surveyed.unexamined)
    return Examination(tuple(found), unexamined, _SYMPTOMS if found else frozenset())


def _examine_survey(swarm: Swarm | None, survey: NetworkSurvey, view: SwarmView) -> Examination:
    """Return what the probes say about the way from this machine to the robots."""
    # The probes do not explain why a robot has fallen silent meanwhile.
    reported = {row.robot for row in view.robots if row.age_s >= 0}
    if swarm is None:
        if reported:
            return Examination()
        return Examination((_without_file(survey, channel_of(NetworkSettings())),))
    absent = [robot for robot in absent_robots(swarm, view) if robot not in reported]
    if absent and survey.seconds < SURVEY_S_MIN:
        text = 'why robots are not heard: this check needs a longer --timeout'
        return Examination(unexamined=(text,))
    found = tuple(_merged(findings_of_hosts(swarm, survey, absent)))
    unnamed = [robot.name for robot in swarm.robots if not robot.host]
    if unnamed and not swarm.network.routers:
        return Examination(found, (f'the route to {listed(unnamed)}: swarm.yaml names no `host`',))
    return Examination(found)


def _as_errors(found: Sequence[Finding], view: SwarmView) -> list[Finding]:
    """Return the findings for a swarm of which no robot is heard."""
    if view.other_swarms:
        # The names of these swarms are the better clue, which `causes` gives.
        found = [each for each in found if each.code != ROBOT_ABSENT.code]
    return [replace(each, severity=Severity.ERROR) for each in found]


def _reaches_out(network: NetworkSettings) -> bool:
    return uses_multicast(network) or bool(network.static_peers or network.routers)


def findings_of_hosts(
    swarm: Swarm, survey: NetworkSurvey, absent: Sequence[str]
) -> Iterator[Finding]:
    """Yield the causes for which robots are absent, and the faults on the way to the others."""
    network = swarm.network
    if not survey.addresses and _reaches_out(network):
        if absent:
            yield _no_network(network, absent)
        return
    if network.routers:
        if absent:
            yield from _of_routers(survey, absent)
        return
    hosts = {x.name: survey.hosts[x.host] for x in swarm.robots if x.host in survey.hosts}
    for robot, host in hosts.items():
        if robot in absent:
            yield _of_absent_robot(robot, host, network)
        elif finding := host_causes.quality_finding(host):
            yield _about('its host', finding, [robot])
    # The survey leaves out this machine, whose robots no fault of the network explains.
    named = {robot.name for robot in swarm.robots if robot.host}
    if _reaches_out(network) and (unnamed := [x for x in absent if x not in named]):
        yield from _of_unnamed_robots(unnamed, survey, network, hosts.values())


def _of_absent_robot(robot: str, host: HostEvidence, network: NetworkSettings) -> Finding:
    """Return the cause for an absent robot whose host was probed."""
    if not _reaches_out(network):
        text = f'`discovery: {network.discovery}` does not reach its host'
        return DISCOVERY_RANGE.finding(text, 'set `discovery: subnet`', robots=(robot,))
    finding = host_causes.absence_finding(host, network) or ROBOT_ABSENT.finding(
        f'answers in {channel_of(network)}',
        'check that the robot runs there, with the same `swarm`, keys and middleware; on a busy '
        'machine, raise --timeout',
    )
    return _about('not heard; its host', finding, [robot])


def _of_unnamed_robots(
    robots: Sequence[str],
    survey: NetworkSurvey,
    network: NetworkSettings,
    robot_hosts: Collection[HostEvidence],
) -> Iterator[Finding]:
    """Yield for absent robots without a `host` the faults of the other static peers, or clues."""
    peers: dict[Finding, list[str]] = {}
    for name, host in survey.hosts.items():
        if host not in robot_hosts and (fault := host_causes.absence_finding(host, network)):
            peers.setdefault(fault, []).append(name)
    for fault, names in peers.items():
        subject = f'not heard, and its host is unknown; the static peer {listed(names)}'
        yield _about(subject, fault, robots)
    if not peers:
        yield _without_host(survey, network, robots)


def _about(subject: str, finding: Finding, robots: Iterable[str]) -> Finding:
    return replace(finding, text=f'{subject} {finding.text}', robots=tuple(robots))


def _merged(findings: Iterable[Finding]) -> list[Finding]:
    """Join the findings that differ only in their robots."""
    robots: dict[Finding, tuple[str, ...]] = {}
    for each in findings:
        key = replace(each, robots=())
        robots[key] = robots.get(key, ()) + each.robots
    return [replace(key, robots=names) for key, names in robots.items()]


def _no_network(network: NetworkSettings, absent: Iterable[str]) -> Finding:
    which = f'the interface {network.interface}' if network.interface else 'any network'
    fix = 'connect it' + (', or correct `network.interface`' if network.interface else '')
    text = f'not heard; this machine has no IPv4 address on {which}'
    return NO_NETWORK.finding(text, fix, robots=tuple(absent))


def _of_routers(survey: NetworkSurvey, absent: Iterable[str]) -> list[Finding]:
    """Return the fault of each router, unless one of them answers."""
    found = []
    for router, host in survey.routers:
        if (finding := host_causes.router_finding(host, router)) is None:
            return []
        found.append(_about(f'not heard; the router {router.host}', finding, absent))
    return found


def _without_host(
    survey: NetworkSurvey, network: NetworkSettings, robots: Sequence[str]
) -> Finding:
    """Return the clues for robots whose host is unknown. Any ROS program may cause them."""
    channel = channel_of(network)
    clues = [
        f'{address} announces itself in {channel} but does not answer, as behind a firewall'
        for address in sorted(survey.deaf)
    ]
    clues += _other_channels(survey, channel)
    if not clues and uses_multicast(network) and survey.announced.keys() <= survey.addresses:
        clues = ['no multicast of another machine arrives']
    fix = f'{_RUN_THERE}, or name its `host` in swarm.yaml to have it probed'
    return ROBOT_ABSENT.finding(_with_clues('not heard', clues), fix, robots=tuple(robots))


def _without_file(survey: NetworkSurvey, channel: LinkChannel) -> Finding:
    others = sorted(
        address
        for address, channels in survey.announced.items()
        if channel in channels and address not in survey.addresses
    )
    if others and cyclone.stays_here(os.environ):
        return DISCOVERY_RANGE.finding(
            'no robot is heard; ROS_AUTOMATIC_DISCOVERY_RANGE is LOCALHOST, which hides the '
            f'programs in {channel} on {listed(others)}',
            'give the swarm.yaml of the robots, or set it to SUBNET',
        )
    return ROBOT_ABSENT.finding(
        _with_clues(f'no robot is heard in {channel}', _other_channels(survey, channel)),
        'start the robots with `swarm up swarm.yaml`; if they run, give their swarm.yaml',
    )


def _other_channels(survey: NetworkSurvey, channel: LinkChannel) -> list[str]:
    return [
        f'{address} uses {host_causes.listed_channels(channels - {channel})}'
        for address, channels in sorted(survey.announced.items())
        # The doctor itself announces this machine on the channel.
        if channel not in channels or (address in survey.addresses and len(channels) > 1)
    ]


def _with_clues(text: str, clues: Sequence[str]) -> str:
    more = [f'and {len(clues) - _CLUES_MAX} more'] if len(clues) > _CLUES_MAX else []
    return '; '.join([text, *clues[:_CLUES_MAX], *more])
