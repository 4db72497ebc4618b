"""Finds out why a connection fails; a running session retries without reporting it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
import re
import time

import zenoh

from swarm_consensus.core.radio.link.settings import LinkSettings
from swarm_consensus.core.radio.link.zenoh import config
from swarm_consensus.core.radio.link.zenoh.addresses import router_endpoints
from swarm_consensus.core.radio.link.zenoh.certificates import certificate_files, date_problem

SCOUT_S = 0.2
# Each failed attempt may take the whole connect timeout.
PEERS_PROBED_MAX = 2


def connection_problems(
    settings: LinkSettings,
    addresses: Mapping[str, str],
    named: Sequence[str],
    is_own: Callable[[zenoh.ZenohId], bool],
) -> Iterator[str]:
    """Yield why a member has no connection to its routers, or to peers that it can see or names."""
    network = settings.network
    if network.interface and not addresses:
        yield f'network.interface is {network.interface}, which is down or has no IPv4 address'
        return
    kind = 'router'
    endpoints = router_endpoints(network)
    if network.zenoh_config:
        kind = 'endpoint'
        endpoints = config.file_endpoints(network)
    elif not endpoints:
        try:
            seen = [] if network.discovery == 'off' else _scout_peers(settings, addresses, is_own)
        except zenoh.ZError as error:
            yield f'Zenoh cannot look for peers: {config.cause_of(error)}'
            return
        kind = 'peer'
        endpoints = (seen or config.static_endpoints(network, addresses, named))[:PEERS_PROBED_MAX]
    for endpoint in endpoints:
        if kind == 'peer' and config.uses_tls(endpoint) != bool(network.certificates):
            user = 'this member' if network.certificates else 'that peer'
            yield (
                f'the Zenoh peer {_shorten(endpoint)} is not connected, because only {user} uses '
                'TLS; set network.certificates on all robots and stations, or on none'
            )
        elif problem := _connection_problem(settings, kind, endpoint):
            yield problem


def _connection_problem(settings: LinkSettings, kind: str, endpoint: str) -> str:
    """Try to connect, and return why that fails, or ''."""
    try:
        zenoh.open(config.probe_config(settings, endpoint)).close()  # type: ignore[no-untyped-call]
    except zenoh.ZError as error:
        cause = config.cause_of(error)
        return f'the Zenoh {kind} {_shorten(endpoint)} {_explain_cause(settings, cause)} ({cause})'
    return ''


def _explain_cause(settings: LinkSettings, cause: str) -> str:
    folder = settings.network.certificates
    closed = any(text in cause for text in ('fatal alert', 'Read error', 'aborted by peer'))
    if folder:
        files = certificate_files(folder, settings.name)
        if 'not valid for name' in cause:
            return 'has a certificate for another name or address'
        if re.search('Expired|certificate expired|not valid yet', cause) and not closed:
            return "has a certificate that is not valid at the time of this host's clock"
        if 'invalid peer certificate' in cause and not closed:
            return f'has a certificate that {files.authority} has not signed'
        if closed:
            reason = date_problem(files) or 'it may trust another authority, or not use TLS'
            return f'refuses the certificate {files.certificate}: {reason}'
    elif closed:
        return 'closes the connection; if it requires TLS, set network.certificates'
    if 'deadline' in cause:
        other = 'does not use TLS' if folder else 'requires TLS (network.certificates)'
        return f'does not answer: it is down or out of reach, or it {other}'
    return 'cannot be reached'


def _scout_peers(
    settings: LinkSettings, addresses: Mapping[str, str], is_own: Callable[[zenoh.ZenohId], bool]
) -> list[str]:
    """Return an endpoint of each peer that answers by multicast."""
    options = config.scouting_options(settings.network, addresses)
    scout = zenoh.scout(what='peer', config=config.session_config(settings, options))
    try:
        time.sleep(SCOUT_S)
        hellos = list(iter(scout.try_recv, None))
    finally:
        scout.stop()  # type: ignore[no-untyped-call]
    return sorted({x.locators[0] for x in hellos if x.locators and not is_own(x.zid)})


def _shorten(endpoint: str) -> str:
    return endpoint.partition('?')[0]
