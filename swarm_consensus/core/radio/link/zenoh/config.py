"""
The Zenoh configuration that follows from `network` of swarm.yaml.

Peers connect by QUIC, with or without TLS. Frames travel as QUIC datagrams, because the protocols
retransmit by themselves, and Zenoh's subscriptions on a reliable stream of the same connection.
docs/zenoh.md compares this with TCP and plain UDP.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import groupby
import json
import re
from typing import Any

import zenoh

from swarm_consensus.core.radio.link.settings import LinkSettings
from swarm_consensus.core.radio.link.zenoh.addresses import (
    LISTENING_PORT,
    LOOPBACK_GROUP,
    SCOUTING_PORT,
    SUBNET_GROUP,
    TLS_PROTOCOLS,
    router_endpoints,
)
from swarm_consensus.core.radio.link.zenoh.certificates import certificate_files
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.core.ros.processes.domains import link_domain
from swarm_consensus.core.ros.processes.host_names import is_host_name
from swarm_consensus.core.settings.network_parameters import NetworkSettings

# Values by their path in Zenoh's configuration.
Options = dict[str, Any]

KEY_ROOT = 'swarm'
LOOPBACK = '127.0.0.1'
CONNECT_TIMEOUT_MS = 4000
# The maximum is below the idle timeout of QUIC, 30 s.
LEASE_S_MIN = 4
LEASE_S_MAX = 25

PRIORITIES: dict[int, zenoh.Priority] = {
    TrafficClass.ELECTION: zenoh.Priority.REAL_TIME,
    TrafficClass.LOG: zenoh.Priority.INTERACTIVE_HIGH,
    TrafficClass.AGREEMENT: zenoh.Priority.INTERACTIVE_LOW,
    TrafficClass.BELIEF: zenoh.Priority.DATA,
    TrafficClass.BULK: zenoh.Priority.BACKGROUND,
}

ALL_PRIORITIES = (0, 7)

_QUEUES = ('real_time', 'interactive_high', 'interactive_low', 'data', 'background')
_COMMON: Options = {
    'open/return_conditions': {'connect_scouted': False, 'declares': False},
    'transport/shared_memory/enabled': False,
    'transport/unicast/open_timeout': CONNECT_TIMEOUT_MS,
    'transport/unicast/accept_timeout': CONNECT_TIMEOUT_MS,
    **{f'transport/link/tx/queue/size/{queue}': 16 for queue in _QUEUES},
}
# A session that only connects to the endpoints that it is given.
_NO_DISCOVERY: Options = {
    'listen/endpoints': [],
    'scouting/multicast/enabled': False,
    'scouting/gossip/enabled': False,
}


def stays_on_loopback(network: NetworkSettings) -> bool:
    """Return whether the link reaches no other host."""
    outside = network.static_peers or network.routers or network.zenoh_config
    return network.discovery in ('localhost', 'off') and not outside


def scouting_options(network: NetworkSettings, addresses: Mapping[str, str]) -> Options:
    """
    Return where to look for peers by multicast.

    :param addresses: the IPv4 address of each interface that the link may use.
    """
    outside = network.discovery != 'localhost' and addresses
    group = SUBNET_GROUP if outside else LOOPBACK_GROUP
    return {
        'scouting/multicast/enabled': network.discovery != 'off',
        'scouting/multicast/address': f'{group}:{SCOUTING_PORT + link_domain(network)}',
        'scouting/multicast/interface': ','.join(addresses.values()) if outside else LOOPBACK,
    }


def peer_options(
    settings: LinkSettings, addresses: Mapping[str, str], named: Sequence[str], *, fixed_port: bool
) -> Options:
    """
    Return the options of a session that connects to each other member.

    :param named: the addresses of the names in `static_peers`.
    """
    network = settings.network
    host = '0.0.0.0'
    if stays_on_loopback(network):
        host = LOOPBACK
    elif network.interface:
        host = next(iter(addresses.values()), LOOPBACK)
    port = LISTENING_PORT + link_domain(network) if fixed_port else 0
    return {
        'mode': 'peer',
        **_listening_options(settings, host, port),
        'connect/endpoints': static_endpoints(network, addresses, named),
        'connect/retry': {'period_init_ms': 500, 'period_max_ms': 2000},
        **scouting_options(network, addresses),
        # Peers introduce the members that they know; only one side of each pair then connects.
        'scouting/gossip/autoconnect_strategy': 'greater-zid',
        # A connection that backs off after an outage is replaced when its lease ends. Keep-alives
        # grow with the square of the swarm, so the lease grows too.
        'transport/link/tx/lease': 1000 * min(max(len(settings.robots), LEASE_S_MIN), LEASE_S_MAX),
    }


def marked_ranges(settings: LinkSettings) -> dict[tuple[int, int], int]:
    """Return the DSCP of each range of Zenoh priorities that has a connection of its own."""
    ranges = {}
    for dscp, classes in groupby(TrafficClass, settings.marks.get):
        if dscp:
            priorities = [int(PRIORITIES[each]) for each in classes]  # type: ignore[call-overload]
            ranges[priorities[0], priorities[-1]] = dscp
    return ranges


def _listening_options(settings: LinkSettings, host: str, port: int) -> Options:
    quic = _peer_endpoint(settings.network, host, port)
    ranges = marked_ranges(settings)
    if not ranges:
        return {'listen/endpoints': [quic]}
    # A frame takes the connection with the narrowest range that has its priority.
    plain = [f'udp/{host}:0?prio={first}-{last};rel=0' for first, last in ranges]
    return {
        'listen/endpoints': [f'{quic};prio={ALL_PRIORITIES[0]}-{ALL_PRIORITIES[1]}', *plain],
        # The stream and the datagrams of QUIC are two links.
        'transport/unicast/max_links': 2 + len(plain),
    }


def static_endpoints(
    network: NetworkSettings, addresses: Mapping[str, str], named: Sequence[str]
) -> list[str]:
    """Return the endpoints of `static_peers`, except that of this host."""
    port = LISTENING_PORT + link_domain(network)
    # Zenoh would use only the first address of a name, often the IPv6 one, where no member listens.
    peers = dict.fromkeys((*(x for x in network.static_peers if not is_host_name(x)), *named))
    hosts = (host for host in peers if host not in addresses.values())
    return [_peer_endpoint(network, host, port) for host in hosts]


def _peer_endpoint(network: NetworkSettings, host: str, port: int) -> str:
    address = f'[{host}]:{port}' if ':' in host else f'{host}:{port}'
    # `udp` with `rel=1` is QUIC without encryption.
    start = f'quic/{address}?' if network.certificates else f'udp/{address}?rel=1;'
    return f'{start}mixed_rel=1;multistream=0'


def uses_tls(endpoint: str) -> bool:
    """Return whether connections to an endpoint are encrypted."""
    return endpoint.partition('/')[0] in TLS_PROTOCOLS


def client_options(router: str) -> Options:
    """Return the options of a session that sends all frames through a router."""
    return {
        **_NO_DISCOVERY,
        'mode': 'client',
        'connect/endpoints': [router],
        'transport/link/tx/lease': 1000 * LEASE_S_MIN,
    }


def file_endpoints(network: NetworkSettings) -> list[str]:
    """Return the endpoints to which the file `zenoh_config` connects, in any mode."""
    listed = zenoh.Config.from_file(network.zenoh_config).get_json('connect/endpoints')
    return re.findall(r'"(\w+/[^"]+)"', listed)


def probe_config(settings: LinkSettings, endpoint: str) -> zenoh.Config:
    """Return a configuration that fails to open with the cause of a failed connection."""
    config = session_config(settings, {})
    # A client reports only that it could not connect.
    connect = {'endpoints': [endpoint], 'timeout_ms': 0, 'exit_on_failure': True}
    return _with_options(config, {**_NO_DISCOVERY, 'mode': 'peer', 'connect': connect})


def session_config(settings: LinkSettings, options: Options) -> zenoh.Config:
    """
    Return a configuration: the file `zenoh_config` if there is one, else `options`.

    :raises zenoh.ZError: the file or an endpoint is invalid.
    """
    network = settings.network
    if network.zenoh_config:
        config = zenoh.Config.from_file(network.zenoh_config)
        options = {}
    else:
        config = zenoh.Config()
        options = _COMMON | options
        # The default of 1 GiB would let one peer exhaust the memory.
        options['transport/link/rx/max_message_size'] = settings.frame_bytes_max + 2**16
        # `Session.put` has no argument for the reliability.
        quality = {'reliability': 'reliable' if settings.reliable else 'best_effort'}
        options['qos/publication'] = [{'key_exprs': [f'{KEY_ROOT}/**'], 'config': quality}]
    if network.certificates:
        options |= _tls_options(settings)
    return _with_options(config, options)


def _with_options(config: zenoh.Config, options: Options) -> zenoh.Config:
    for path, option in options.items():
        config.insert_json5(path, json.dumps(option))
    return config


def check_config(settings: LinkSettings) -> None:
    """Raise ValueError if the keys of `network` contradict each other, or Zenoh refuses them."""
    network = settings.network
    source = next((key for key in ('zenoh_config', 'routers') if getattr(network, key)), '')
    for key in ('routers', 'static_peers', 'interface') if source else ():
        if key != source and getattr(network, key):
            raise ValueError(f'network.{key} has no effect with network.{source}; leave out one')
    for key in ('zenoh_config', 'routers', 'static_peers', 'certificates'):
        if network.zenoh_dscp and getattr(network, key):
            raise ValueError(
                f'network.zenoh_dscp needs unencrypted peers that multicast finds, so it does not '
                f'work with network.{key}; leave out one'
            )
    try:
        for router in router_endpoints(network):
            session_config(settings, client_options(router))
        session_config(settings, peer_options(settings, {}, (), fixed_port=True))
    except zenoh.ZError as error:
        raise ValueError(f'network.{source or "static_peers"}: {cause_of(error)}') from None


def cause_of(error: zenoh.ZError) -> str:
    """Return the text of an error of Zenoh, without the places in its source code."""
    return re.sub(r' at \S+\.rs:\d+\.?', '', str(error)).strip()


def _tls_options(settings: LinkSettings) -> Options:
    network = settings.network
    authority, certificate, key = map(str, certificate_files(network.certificates, settings.name))
    tls: Options = {
        'root_ca_certificate': authority,
        'enable_mtls': True,
        'listen_certificate': certificate,
        'listen_private_key': key,
        'connect_certificate': certificate,
        'connect_private_key': key,
        'close_link_on_expiration': True,
    }
    if not network.zenoh_config:
        # Peers are found by their addresses, which a robot's certificate cannot know.
        tls['verify_name_on_connect'] = bool(network.routers)
    return {
        'transport/link/protocols': TLS_PROTOCOLS,
        **{f'transport/link/tls/{name}': option for name, option in tls.items()},
    }
