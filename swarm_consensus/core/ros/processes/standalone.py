"""
Configures DDS in a process that swarm.yaml does not: `swarm`, clients and nodes of `ros2 run`.

Such a process is bound to loopback if ROS is restricted to this host. A client also is if the shell
names no range, or if a node of its domain is bound to loopback on this host: sourcing ROS sets the
range SUBNET, with which any host could take the client's requests and answer them.
A profile of the user is always kept.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from functools import cache
import os
from pathlib import Path
import shlex
import socket
import threading

from swarm_consensus.core.ros.processes import cyclone
from swarm_consensus.core.ros.processes.middleware import (
    BUILTIN_TRANSPORTS,
    LOOPBACK_PROFILE,
    PEERS_PROFILE,
    PROFILE,
    asks_this_host_alone,
    in_use,
    profile_variables,
    user_has_profile,
    without_remote_servers,
)
from swarm_consensus.core.settings.network_parameters import NetworkSettings

# `LOOPBACK_PROFILE` with more shared memory, for the best-effort images of a camera driver.
CAMERA_PROFILE = Path(__file__).with_name('fastdds_profile_camera.xml')

_RANGE = 'ROS_AUTOMATIC_DISCOVERY_RANGE'
_PEERS = 'ROS_STATIC_PEERS'
_NAMING_OTHER_HOSTS = (_PEERS, 'ROS_DISCOVERY_SERVER', 'ROS2_EASY_MODE')
# A node on loopback holds an abstract socket with this name, its domain and a random part.
_MARK = 'swarm_consensus/loopback'
_SOCKET_LIST = Path('/proc/net/unix')
_ENVIRONMENT_LOCK = threading.Lock()


@contextmanager
def configured(domain_id: int | None = None, *, is_node: bool = False) -> Iterator[None]:
    """
    Set the environment while a ROS context is initialized.

    The profile stays set, since DDS reads it with the first node. It holds for the whole process.

    :param domain_id: of that context; None uses ROS_DOMAIN_ID.
    """
    with _ENVIRONMENT_LOCK:
        domain = (os.environ.get('ROS_DOMAIN_ID') or '0') if domain_id is None else str(domain_id)
        variables = _choose_profiles(is_local=_is_local(domain, is_node=is_node))
        if is_node and (cyclone.is_on_loopback() or asks_this_host_alone()):
            _mark_domain(domain)
        given = {name: os.environ.get(name) for name in variables}
        os.environ.update(variables)
        try:
            yield
        finally:
            # Child processes and messages need what the user has set.
            for name, text in given.items():
                if text is None:
                    del os.environ[name]
                else:
                    os.environ[name] = text


def _is_local(domain: str, *, is_node: bool) -> bool:
    """Return whether this process has no reason to reach another host."""
    names_hosts = any(map(os.environ.get, _NAMING_OTHER_HOSTS))
    if cyclone.stays_here(os.environ) and not names_hosts:
        return True
    if is_node:
        return False
    return not (names_hosts or os.environ.get(_RANGE)) or _is_marked(domain)


def _choose_profiles(*, is_local: bool) -> dict[str, str]:
    """Set the profiles that the user has not; return the variables that they need of ROS."""
    if is_local and not os.environ.get('CYCLONEDDS_URI'):
        os.environ['CYCLONEDDS_URI'] = cyclone.loopback()
    if user_has_profile():
        return {}
    if not _has_fastdds_started():
        profile = PEERS_PROFILE if _probes_static_peers() else PROFILE
        chosen = str(LOOPBACK_PROFILE if is_local else profile)
        os.environ.update(dict.fromkeys(profile_variables(), chosen))
        if is_local:
            os.environ.update(without_remote_servers())
    if os.environ.get(_RANGE, '').upper() == 'OFF' or 'fastrtps' not in in_use(NetworkSettings()):
        return {}
    if asks_this_host_alone():
        # With any other range, rmw_fastrtps would add interfaces or multicast to the profile.
        only_here = {'ROS_LOCALHOST_ONLY': '0'} if os.environ.get('ROS_LOCALHOST_ONLY') else {}
        return {_RANGE: 'SYSTEM_DEFAULT', _PEERS: '', **only_here}
    # It is too late for the profile, but the process need not look for other hosts.
    return {_RANGE: 'LOCALHOST', _PEERS: ''} if is_local else {}


def _has_fastdds_started() -> bool:
    """Return whether Fast DDS has read its profile, which it does once in a process."""
    for name in Path('/proc/self/task').glob('*/comm'):
        # A thread may just have ended.
        with suppress(OSError):
            if name.read_bytes().startswith(b'dds.'):
                return True
    return False


@cache
def _mark_domain(domain: str) -> socket.socket:
    """Tell the clients of this host, until the process ends, that the domain is on loopback."""
    mark = socket.socket(socket.AF_UNIX)
    mark.bind(f'\0{_MARK}/{domain:.8}/{os.urandom(8).hex()}')
    return mark


def _is_marked(domain: str) -> bool:
    if not os.access(_SOCKET_LIST, os.R_OK):
        return False
    return f' @{_MARK}/{domain}/'.encode() in _SOCKET_LIST.read_bytes()


def _probes_static_peers() -> bool:
    """Return whether a profile must set how many participants to probe per static peer."""
    # With LOCALHOST, rmw_fastrtps sets this itself; with the other ranges, it probes no peers.
    is_subnet = (os.environ.get(_RANGE) or 'SUBNET').upper() == 'SUBNET'
    return is_subnet and bool(os.environ.get(_PEERS)) and not os.environ.get(BUILTIN_TRANSPORTS)


def camera_profile_setting() -> str:
    """Return the assignments that apply `CAMERA_PROFILE` in a shell."""
    return f'{_RANGE}=SYSTEM_DEFAULT {profile_variables()[0]}={shlex.quote(str(CAMERA_PROFILE))}'


def builtin_udp_variables(environ: Mapping[str, str] = os.environ) -> dict[str, str]:
    """Return what turns shared memory off in a node that `ros2 run` starts; {} if nothing can."""
    reach = environ.get(_RANGE) or 'SUBNET'
    # In the other cases, the user, one of our profiles or rmw_fastrtps chooses the transports.
    has_builtin_transports = (
        reach.upper() in ('SUBNET', 'SYSTEM_DEFAULT')
        and environ.get('ROS_LOCALHOST_ONLY') != '1'
        and not environ.get(_PEERS)
        and not environ.get(BUILTIN_TRANSPORTS)
        and not user_has_profile(environ)
    )
    return {BUILTIN_TRANSPORTS: 'UDPv4'} if has_builtin_transports else {}
