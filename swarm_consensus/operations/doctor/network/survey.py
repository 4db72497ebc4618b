"""Runs the probes of one examination."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
import time

from swarm_consensus.core.ros.host_addresses import interface_addresses
from swarm_consensus.core.ros.processes.domains import DOMAIN_IDS
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.operations.doctor.examination import LISTEN_MIN_S, Scope
from swarm_consensus.operations.doctor.network.evidence import HostEvidence
from swarm_consensus.operations.doctor.network.ports import (
    LinkChannel,
    Router,
    channel_of,
    other_channels,
    routers,
    uses_multicast,
)
from swarm_consensus.operations.doctor.network.probes import ANSWER_S, Probe, Prober, resolved
from swarm_consensus.operations.doctor.network.sockets import Sockets, route_to

_STEP_S = 0.05
# A view of a large swarm is expensive.
_LOOK_S = 0.25
# Higher domains have ephemeral ports, which other programs may hold.
_DOMAINS = range(DOMAIN_IDS.stop)


@dataclass(slots=True)
class NetworkSurvey:
    """
    The evidence of one examination.

    :param addresses: the addresses of this machine that the link may use.
    :param hosts: by the name in swarm.yaml; without this machine. Names of one address share it.
    :param announced: for each address, the channels on which its multicast has arrived.
    :param deaf: addresses that announce themselves on the link, and answer no probe of its group.
    :param seconds: how long it has lasted.
    """

    addresses: frozenset[str]
    hosts: dict[str, HostEvidence] = field(default_factory=dict)
    routers: list[tuple[Router, HostEvidence]] = field(default_factory=list)
    announced: Mapping[str, set[LinkChannel]] = field(default_factory=dict)
    deaf: frozenset[str] = frozenset()
    unexamined: tuple[str, ...] = ()
    seconds: float = 0.0


def survey_network(scope: Scope, network: NetworkSettings) -> NetworkSurvey:
    """
    Listen and probe until all robots are heard and their hosts measured, or until the deadline.

    :param network: the settings of the file; without a file, those of the environment.
    """
    own = interface_addresses().items()
    survey = NetworkSurvey(frozenset(x for name, x in own if network.interface in ('', name, x)))
    channel, began_s = channel_of(network), time.monotonic()
    with Sockets() as sockets:
        prober = Prober(sockets, survey.addresses)
        probes = _host_probes(scope, network, prober, survey)
        # Probes by the time at which each continues.
        due = dict.fromkeys(probes, 0.0)
        look_s, searches = began_s + LISTEN_MIN_S, False
        channels = {channel, *(LinkChannel(x, n) for x in ('DDS', 'Zenoh') for n in _DOMAINS)}
        if scope.swarm is not None:
            prober.listen(channels)
        while (now_s := time.monotonic()) < scope.deadline_s:
            if now_s >= look_s:
                look_s = now_s + _LOOK_S
                if scope.heard() and not scope.absent():
                    # A host that has not answered by now cannot be measured.
                    if not any(x.answered and probe in due for probe, x in probes.items()):
                        break
                elif not searches:
                    searches = True
                    if scope.swarm is None:
                        prober.listen(channels)
                    elif uses_multicast(network):
                        due[prober.probe_group(channel)] = 0.0
            for probe in [each for each, at_s in due.items() if at_s <= now_s]:
                if (pause_s := next(probe, None)) is None:
                    del due[probe]
                else:
                    due[probe] = time.monotonic() + pause_s
            sockets.wait(_STEP_S)
    _conclude(survey, prober, channel, began_s)
    return survey


def _host_probes(
    scope: Scope, network: NetworkSettings, prober: Prober, survey: NetworkSurvey
) -> dict[Probe, HostEvidence]:
    """Return a probe for each host that the file names, and enter its evidence in the survey."""
    if scope.swarm is None or not survey.addresses:
        return {}
    probes = {}
    for router in dict.fromkeys(routers(network)):
        evidence = HostEvidence()
        survey.routers.append((router, evidence))
        start = partial(prober.probe_router, evidence=evidence, router=router)
        probes[_at_address(router.host, evidence, start)] = evidence
    channel, others = channel_of(network), tuple(other_channels(network))
    by_address: dict[str, HostEvidence] = {}

    def probe_other_machine(name: str, address: str) -> Probe:
        if _is_this_machine(address):
            del survey.hosts[name]
        elif by_address.setdefault(address, survey.hosts[name]) is not survey.hosts[name]:
            survey.hosts[name] = by_address[address]
        else:
            yield from prober.probe_host(address, survey.hosts[name], channel, others)

    names = [*(robot.host for robot in scope.swarm.robots), *network.static_peers]
    for name in () if network.routers else dict.fromkeys(filter(None, names)):
        evidence = survey.hosts[name] = HostEvidence()
        probes[_at_address(name, evidence, partial(probe_other_machine, name))] = evidence
    return probes


def _at_address(name: str, evidence: HostEvidence, start: Callable[[str], Probe]) -> Probe:
    """Resolve a name, and run the probe of its address."""
    evidence.unresolved = name
    address = resolved(name)
    while not address.done():
        yield _STEP_S
    if address.result():
        evidence.unresolved = ''
        yield from start(address.result())


def _is_this_machine(address: str) -> bool:
    """Return whether an IPv4 address belongs to this machine."""
    try:
        return route_to(address).source in (address, '127.0.0.1')
    except OSError:
        return False


def _conclude(survey: NetworkSurvey, prober: Prober, channel: LinkChannel, began_s: float) -> None:
    now_s = time.monotonic()
    survey.seconds = now_s - began_s
    survey.announced = {address: found for address, found in prober.announced.items() if found}
    if prober.group_probes >= 3:
        announcing = {address for address, found in prober.announced.items() if channel in found}
        survey.deaf = frozenset(announcing - prober.group_answers - survey.addresses)
    if prober.unheard:
        first, reason = next(iter(prober.unheard.items()))
        more = f' and {len(prober.unheard) - 1} more' if len(prober.unheard) > 1 else ''
        survey.unexamined = (f'the multicast of {first}{more}: {reason}',)
    for evidence in survey.hosts.values():
        # The answers to the last trials may still be under way.
        evidence.trials = [x for x in evidence.trials if x.answered or x.sent_s <= now_s - ANSWER_S]
