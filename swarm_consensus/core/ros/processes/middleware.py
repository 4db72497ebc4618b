"""
DDS environment variables and profiles that implement the network settings of swarm.yaml.

A graph that names no other host is bound to loopback, whatever the shell says. The range LOCALHOST
does not do that: it accepts every host that has this one as a static peer. So a profile binds the
sockets, and discovers by unicast, because the kernel would deliver multicast from any interface.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
import os
from pathlib import Path
import re

from swarm_consensus.core.ros.processes import cyclone
from swarm_consensus.core.ros.processes.host_names import is_this_host
from swarm_consensus.core.settings.network_mistakes import is_address
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.version import KILTED_RCLPY, rclpy_major

_RANGES = {
    'localhost': 'LOCALHOST',
    'subnet': 'SUBNET',
    'off': 'OFF',
    'system_default': 'SYSTEM_DEFAULT',
}
_LOOPBACK = '127.0.0.1'
# Profile variables of Fast DDS 3 (Kilted and later) and Fast DDS 2 (Jazzy). Version 3 also loads
# the file under the old name, and warns about every duplicate.
FASTDDS_PROFILES = ('FASTDDS_DEFAULT_PROFILES_FILE', 'FASTRTPS_DEFAULT_PROFILES_FILE')
BUILTIN_TRANSPORTS = 'FASTDDS_BUILTIN_TRANSPORTS'
# A unicast locator disables multicast reception in Fast DDS; an initial peer disables multicast
# sending.
_ASK_THIS_HOST = (
    '        <metatrafficUnicastLocatorList><locator/></metatrafficUnicastLocatorList>\n'
    '        <initialPeersList>\n'
    f'          <locator><udpv4><address>{_LOOPBACK}</address></udpv4></locator>\n'
    '        </initialPeersList>\n'
)
# Follows a named interface, so that the nodes of a robot reach each other before that is up.
# The XML comment marks the profile for `names_interface`.
_AND_LOOPBACK = f'<!-- and loopback --><address>{_LOOPBACK}</address>'
# By default, Fast DDS allocates up to 100 samples for each endpoint in advance, and a send buffer
# for each thread: 6 MB in consensus_node. These settings allocate on demand, with the same limits.
_HISTORIES = ''.join(
    f'  <{kind} profile_name="swarm_{kind}" is_default_profile="true">\n'
    '    <topic>\n'
    '      <resourceLimitsQos><allocated_samples>1</allocated_samples></resourceLimitsQos>\n'
    '    </topic>\n'
    f'  </{kind}>\n'
    for kind in ('data_writer', 'data_reader')
)
_SEND_BUFFERS = (
    '      <allocation>\n        <send_buffers>\n'
    '          <preallocated_number>1</preallocated_number>\n'
    '          <dynamic>true</dynamic>\n'
    '        </send_buffers>\n      </allocation>\n'
)
_PROFILES_TAG = '<profiles xmlns="http://www.eprosima.com/XMLSchemas/fastRTPS_Profiles">\n'
OWN_PROFILE = b'<participant profile_name="swarm" '
_EMPTY_PROFILE = f'{_PROFILES_TAG}</profiles>\n'
# Profile files that Fast DDS 3 and 2 load automatically from the working directory.
_FASTDDS_DEFAULTS = ('DEFAULT_FASTDDS_PROFILES.xml', 'DEFAULT_FASTRTPS_PROFILES.xml')
# Profiles for processes started outside the composition (standalone.py).
PROFILE = Path(__file__).with_name('fastdds_profile.xml')
PEERS_PROFILE = Path(__file__).with_name('fastdds_profile_peers.xml')
LOOPBACK_PROFILE = Path(__file__).with_name('fastdds_profile_loopback.xml')
# While the kernel resolves the link address of an unreachable neighbour (about 3 s per attempt,
# repeatedly), it queues datagrams for it (`unres_qlen_bytes`, the default send buffer size) and
# charges them to the shared socket's buffer. With two robots out of range, DDS then blocks in
# `sendmsg`, even for reachable peers: https://github.com/ros2/rmw_fastrtps/issues/609. This size,
# which the kernel caps at net.core.wmem_max and doubles, is enough for 157 robots.
SEND_BUFFER_BYTES = 16 << 20
# DDS announces a participant every 3 s (Fast DDS) or 8 s (Cyclone DDS), which reconnects peers that
# were out of range for longer than a lease. Robots announce more often. Fast DDS sends 600 bytes
# once by multicast and once to each known peer.
ANNOUNCEMENT_S_MIN = 1.0
# On a single host, announce even more often. A new Fast DDS participant announces itself before it
# reads incoming data, and peers that already know it do not reply again. On loopback the replies
# arrive within that gap, so half of all clients and restarted robots would wait up to 3 s for the
# next periodic announcement.
ANNOUNCEMENT_S_MIN_LOCALHOST = 0.3
ANNOUNCEMENT_S_MAX = 3.0
ANNOUNCEMENT_S_EACH = 0.1
# Fast DDS announcements grow quadratically with the swarm size. On a network, the period is
# stretched to keep them at this rate. Larger swarms use multicast instead, although Wi-Fi does not
# retransmit it: a longer period would delay clients and come too close to the 20 s lease.
ANNOUNCEMENTS_PER_S = 100
UNICAST_ROBOTS_MAX = 16
UNICAST_ANNOUNCEMENT_S_MAX = 4.0
# A leader gets frames from all robots at once, and all topics share one socket. The default buffer
# holds about 90 full packets. The kernel grants at most net.core.rmem_max.
RECEIVE_BUFFER_BYTES = 4 << 20
# DDS does not know which ports a `static_peers` host uses, so it announces itself to those of the
# first N participants. The Fast DDS default of 4 can be used up by a robot's drivers, and then
# robots never connect. Each announcement takes 18 kB per peer, so the default Fast DDS period is
# kept in this case: 6 kB/s.
PEER_PARTICIPANTS = 32
# On loopback, a node asks all ports of its domain. Those of the highest domain end with the port
# numbers, and Fast DDS exits if it is to ask beyond them.
_DOMAIN_PARTICIPANTS = 120
_LAST_DOMAIN = '232'
_LAST_DOMAIN_PARTICIPANTS = 63
# The defaults of rmw_zenoh_cpp, which a configuration of the user may have replaced.
_ZENOH_ON_LOOPBACK = 'listen/endpoints=["tcp/localhost:0"];scouting/multicast/enabled=false'

# In a list such as `UDPv4:[10.0.0.1]:11811;;base:11811`.
_SERVER_HOST = re.compile(r'(?:^|;)(?:\w+:\[)?([\w.-]+)')

# The default middleware of ROS.
ROS_DEFAULT = 'rmw_fastrtps_cpp'
_WITH_FASTDDS = ('default', 'rmw_fastrtps_cpp')
_WITH_CYCLONE = ('default', 'rmw_cyclonedds_cpp')


def without_shared_memory(network: NetworkSettings) -> NetworkSettings:
    """
    Return the network for a node without image input: UDP only, unless the user chose a transport.

    If a process is killed while reading from shared memory, the next sender to it can spin forever
    (https://github.com/eProsima/Fast-DDS/issues/6484). A crashed driver or tool must not disconnect
    the robot from its swarm or block its `velocity_gate`.
    """
    if network.transport != 'default':
        return network
    # With the other ranges, rmw_fastrtps always adds shared memory.
    is_possible = stays_here(network) or network.discovery in ('subnet', 'system_default')
    is_ours = is_possible and 'fastrtps' in in_use(network) and _describes_transports(network)
    return replace(network, transport='udp') if is_ours or network.link != 'shared' else network


def in_use(network: NetworkSettings) -> str:
    """Return the middleware of the nodes."""
    if network.middleware != 'default':
        return network.middleware
    return os.environ.get('RMW_IMPLEMENTATION') or ROS_DEFAULT


def of_graph(network: NetworkSettings) -> NetworkSettings:
    """Return the settings of the graph, which has the reach of the link only if that is shared."""
    if network.link == 'shared':
        return network
    if network.graph_interface:
        return replace(
            network, discovery='subnet', static_peers=(), interface=network.graph_interface
        )
    return replace(network, discovery='localhost', static_peers=(), interface='')


def stays_here(network: NetworkSettings) -> bool:
    """Return whether all traffic stays on this host."""
    return network.discovery in ('localhost', 'off') and not network.static_peers


def asks_this_host_alone() -> bool:
    """Return whether this process uses our profile that binds it to loopback."""
    return any(_ASK_THIS_HOST.encode() in profile for profile in _profiles_in_use())


def names_interface() -> bool:
    """Return whether this process uses Fast DDS with our profile for `network.interface`."""
    uses_fastdds = 'fastrtps' in in_use(NetworkSettings())
    return uses_fastdds and any(_AND_LOOPBACK.encode() in each for each in _profiles_in_use())


def link_names_interface(network: NetworkSettings) -> bool:
    """Return whether `names_interface` holds in the process that carries the frames."""
    # The private link replaces rmw_zenoh by Fast DDS.
    is_replaced = network.link == 'private' and in_use(network) == 'rmw_zenoh_cpp'
    uses_fastdds = network.link != 'zenoh' and ('fastrtps' in in_use(network) or is_replaced)
    interface = _interface(network)
    return uses_fastdds and bool(interface) and not _is_loopback(interface)


def _profiles_in_use() -> list[bytes]:
    named = (os.environ.get(name, '') for name in FASTDDS_PROFILES)
    # Fast DDS itself reports an unreadable profile.
    readable = (Path(path) for path in named if os.path.isfile(path) and os.access(path, os.R_OK))
    return [path.read_bytes() for path in readable]


def environment(network: NetworkSettings, robots: int = 0) -> dict[str, str]:
    """
    Return the environment variables of a node.

    :param robots: swarm size, for the node that connects a robot to the others; 0 for other nodes.
    """
    network = of_graph(network)
    variables = {'ROS_AUTOMATIC_DISCOVERY_RANGE': _RANGES[network.discovery]}
    if stays_here(network):
        variables |= _loopback_variables(network)
    if network.domain_id >= 0:
        variables['ROS_DOMAIN_ID'] = str(network.domain_id)
    ignores_shell = network.link != 'shared' or stays_here(network)
    if network.static_peers or (ignores_shell and os.environ.get('ROS_STATIC_PEERS')):
        variables['ROS_STATIC_PEERS'] = ';'.join(network.static_peers)
    if network.discovery != 'system_default' and os.environ.get('ROS_LOCALHOST_ONLY') == '1':
        # On Jazzy, this variable would override the discovery range and static peers.
        variables['ROS_LOCALHOST_ONLY'] = '0'
    if network.middleware != 'default':
        variables['RMW_IMPLEMENTATION'] = network.middleware
    if network.transport == 'udp' and not _describes_transports(network):
        variables[BUILTIN_TRANSPORTS] = 'UDPv4'
    if network.middleware in _WITH_CYCLONE:
        variables |= _cyclone_variables(network, robots)
    return variables


def _loopback_variables(network: NetworkSettings) -> dict[str, str]:
    """Return the variables that keep ROS and the shell from undoing the binding to loopback."""
    variables = {}
    if network.middleware in _WITH_FASTDDS:
        if network.discovery == 'localhost':
            # With LOCALHOST, rmw_fastrtps would add all interfaces, and with SUBNET multicast.
            variables['ROS_AUTOMATIC_DISCOVERY_RANGE'] = _RANGES['system_default']
        if _has_default_profile():
            variables['SKIP_DEFAULT_XML_FILE'] = '1'
        variables |= without_remote_servers()
    if in_use(network) == 'rmw_zenoh_cpp':
        users = os.environ.get('ZENOH_CONFIG_OVERRIDE', '').removesuffix(_ZENOH_ON_LOOPBACK)
        overrides = filter(None, (users.rstrip(';'), _ZENOH_ON_LOOPBACK))
        variables['ZENOH_CONFIG_OVERRIDE'] = ';'.join(overrides)
    return variables


def without_remote_servers() -> dict[str, str]:
    """Return the variables that end the use of discovery servers beyond this host."""
    # This mode would start a server on all interfaces.
    names = ['ROS2_EASY_MODE']
    # Nodes that cannot reach their server do not even find each other.
    hosts = _SERVER_HOST.findall(os.environ.get('ROS_DISCOVERY_SERVER', ''))
    if not any(map(is_this_host, hosts)):
        names.append('ROS_DISCOVERY_SERVER')
    return {name: '' for name in names if os.environ.get(name)}


def files(network: NetworkSettings, hears_itself: bool = True, robots: int = 0) -> dict[str, str]:
    """
    Return the variables that must point to a file, each with the file's content.

    :param robots: as in `environment`.
    :param hears_itself: False if the process does not need its own publications, like
        consensus_node: in a swarm of three, a third of its received frames would be its own. A
        user's profile is kept unless other settings require ours.
    """
    if network.middleware not in _WITH_FASTDDS:
        return {}
    network = of_graph(network)
    transports = _transports_xml(network) if _describes_transports(network) else ('', '')
    if not transports[0] and user_has_profile():
        return {}
    profile = _fastdds_profile(*transports, hears_itself, _discovery_xml(network, robots))
    # Fast DDS would also load a profile under the other name, which might replace ours.
    others = {name: _EMPTY_PROFILE for name in FASTDDS_PROFILES if os.environ.get(name)}
    return others | dict.fromkeys(profile_variables(), profile)


def _interface(network: NetworkSettings) -> str:
    """Return the interface to which a profile must restrict Fast DDS, or ''."""
    return _LOOPBACK if stays_here(network) else network.interface


def _describes_transports(network: NetworkSettings) -> bool:
    """Return whether our Fast DDS profile defines the transports."""
    if _interface(network):
        return True
    # With the other ranges, rmw_fastrtps defines its own transports regardless of the profile.
    is_possible = network.discovery in ('subnet', 'system_default')
    return is_possible and not user_has_profile() and not os.environ.get(BUILTIN_TRANSPORTS)


def _announcement_s(network: NetworkSettings, robots: int) -> float:
    """Return the period of a participant's discovery announcements, s."""
    if network.static_peers:
        return ANNOUNCEMENT_S_MAX
    least = ANNOUNCEMENT_S_MIN_LOCALHOST if stays_here(network) else ANNOUNCEMENT_S_MIN
    return min(max(ANNOUNCEMENT_S_EACH * robots, least), ANNOUNCEMENT_S_MAX)


def user_has_profile(environ: Mapping[str, str] = os.environ) -> bool:
    """Return whether Fast DDS would load a profile that is not one of the installed ones."""
    named = {environ.get(name, '') for name in FASTDDS_PROFILES}
    ours = {'', str(PROFILE), str(PEERS_PROFILE), str(LOOPBACK_PROFILE)}
    return bool(named - ours) or _has_default_profile()


def replaces_profile(network: NetworkSettings) -> bool:
    """Return whether the binding to loopback replaces a profile that this package did not write."""
    is_foreign = any(b'<participant' in x and OWN_PROFILE not in x for x in _profiles_in_use())
    is_bound = stays_here(of_graph(network)) and 'fastrtps' in in_use(network)
    return is_bound and (is_foreign or _has_default_profile())


def _has_default_profile() -> bool:
    return any(Path(name).exists() for name in _FASTDDS_DEFAULTS)


def profile_variables() -> tuple[str, ...]:
    """Return the profile variable of the installed Fast DDS; both if ROS is not installed."""
    major = rclpy_major()
    if major is None:
        return FASTDDS_PROFILES
    return FASTDDS_PROFILES[:1] if major >= KILTED_RCLPY else FASTDDS_PROFILES[1:]


def participants_max(network: NetworkSettings) -> int | None:
    """Return how many ROS processes of one host find each other; None if multicast finds them."""
    graph = of_graph(network)
    if graph.discovery != 'localhost' or in_use(graph) == 'rmw_zenoh_cpp':
        return None
    if graph.static_peers:
        return PEER_PARTICIPANTS
    domain = os.environ.get('ROS_DOMAIN_ID') if graph.domain_id < 0 else str(graph.domain_id)
    return _LAST_DOMAIN_PARTICIPANTS if domain == _LAST_DOMAIN else _DOMAIN_PARTICIPANTS


def _cyclone_variables(network: NetworkSettings, robots: int) -> dict[str, str]:
    if stays_here(network):
        return {'CYCLONEDDS_URI': cyclone.loopback()}
    # Cyclone uses the later of two values, so the user's settings take precedence.
    buffer = f'<Internal><SocketSendBufferSize max="{SEND_BUFFER_BYTES} B"/></Internal>'
    general = ''
    and_loopback = bool(network.interface) and not _is_loopback(network.interface)
    if network.interface:
        key = 'address' if is_address(network.interface) else 'name'
        # A robot must also start before its Wi-Fi is up.
        optional = ' presence_required="false"' if and_loopback else ''
        interface = f'<NetworkInterface {key}="{_escape(network.interface)}"{optional}/>'
        if and_loopback:
            interface += cyclone.LOOPBACK_INTERFACE
        general = f'<General><Interfaces>{interface}</Interfaces></General>'
    discovery = cyclone.lasting_peers() + (cyclone.LOOPBACK_PEER if and_loopback else '')
    if robots:
        discovery += f'<SPDPInterval>{_announcement_s(network, robots)} s</SPDPInterval>'
    if discovery:
        general += f'<Discovery>{discovery}</Discovery>'
    ours = f'<CycloneDDS><Domain>{general}{buffer}</Domain></CycloneDDS>'
    users = '' if network.interface else os.environ.get('CYCLONEDDS_URI', '')
    if users == cyclone.loopback():
        # This value was set by `standalone.configured`, because this program is also a client.
        users = ''
    return {'CYCLONEDDS_URI': f'{ours},{users}' if users else ours}


def _escape(text: str) -> str:
    # The module holds a large table, which nodes do not need.
    from html import escape

    return escape(text)


def _is_loopback(interface: str) -> bool:
    return interface in ('lo', _LOOPBACK)


def _discovery_xml(network: NetworkSettings, robots: int) -> str:
    """Return the Fast DDS profile XML for the announcement period and destinations."""
    text = ''
    if stays_here(network):
        # By default, a participant gives up after the ports of 100 others.
        text = f'{_ASK_THIS_HOST}        <mutation_tries>{_DOMAIN_PARTICIPANTS}</mutation_tries>\n'
    if robots:
        period_s = _announcement_s(network, robots)
        peers = network.static_peers or os.environ.get('ROS_STATIC_PEERS')
        if robots > UNICAST_ROBOTS_MAX and network.discovery == 'subnet' and not peers:
            text += '        <avoid_builtin_multicast>false</avoid_builtin_multicast>\n'
        elif not stays_here(network):
            stretched_s = min(robots**2 / ANNOUNCEMENTS_PER_S, UNICAST_ANNOUNCEMENT_S_MAX)
            period_s = max(period_s, stretched_s)
        whole, part = divmod(round(period_s * 1e9), 1_000_000_000)
        text += (
            '        <discovery_config>\n          <leaseAnnouncement>\n'
            f'            <sec>{whole}</sec>\n'
            f'            <nanosec>{part}</nanosec>\n'
            '          </leaseAnnouncement>\n        </discovery_config>\n'
        )
    return f'      <builtin>\n{text}      </builtin>\n' if text else ''


def _fastdds_profile(descriptors: str, used: str, hears_itself: bool, discovery: str) -> str:
    # Fast DDS 3 queries peers for type information, which ROS does not use, and occasionally
    # crashes doing so: TypeLookupManager::notify_callbacks iterates over a list that another thread
    # appends to.
    wanted = {'fastdds.type_propagation': 'disabled'}
    if not hears_itself:
        wanted['fastdds.ignore_local_endpoints'] = 'true'
    properties = ''.join(
        '          <property>\n'
        f'            <name>{name}</name>\n'
        f'            <value>{text}</value>\n'
        '          </property>\n'
        for name, text in wanted.items()
    )
    return (
        '<?xml version="1.0" encoding="UTF-8"?>\n'
        f'{_PROFILES_TAG}{descriptors}'
        '  <participant profile_name="swarm" is_default_profile="true">\n'
        '    <rtps>\n'
        f'{used}{discovery}{_SEND_BUFFERS}'
        '      <propertiesPolicy>\n        <properties>\n'
        f'{properties}'
        '        </properties>\n      </propertiesPolicy>\n'
        '    </rtps>\n'
        '  </participant>\n'
        f'{_HISTORIES}'
        '</profiles>\n'
    )


def _transports_xml(network: NetworkSettings) -> tuple[str, str]:
    """Return the XML of the transport descriptors, and the participant XML that uses them."""
    interface = _interface(network)
    details = ''
    if interface:
        # Fast DDS accepts an interface list only for transports defined in a profile. Robots on one
        # machine still find each other, since the interface's own address loops back.
        key = 'address' if is_address(interface) else 'interface'
        allowed = f'<{key}>{_escape(interface)}</{key}>'
        if network.graph_interface:
            allowed += f'<address>{_LOOPBACK}</address>'
        elif not _is_loopback(interface):
            allowed += _AND_LOOPBACK
        details = f'      <interfaceWhiteList>{allowed}</interfaceWhiteList>\n'
    if interface != _LOOPBACK:
        # A robot must not block in `sendmsg`, even if the kernel grants a smaller buffer.
        details += (
            f'      <sendBufferSize>{SEND_BUFFER_BYTES}</sendBufferSize>\n'
            '      <non_blocking_send>true</non_blocking_send>\n'
        )
    details += f'      <receiveBufferSize>{RECEIVE_BUFFER_BYTES}</receiveBufferSize>\n'
    if network.static_peers or stays_here(network):
        asked = participants_max(network) or PEER_PARTICIPANTS
        details += f'      <maxInitialPeersRange>{asked}</maxInitialPeersRange>\n'
    names = ['swarm_udp']
    shared_memory = ''
    if network.transport != 'udp':
        names.append('swarm_shm')
        shared_memory = (
            '    <transport_descriptor>\n'
            '      <transport_id>swarm_shm</transport_id>\n'
            '      <type>SHM</type>\n'
            '    </transport_descriptor>\n'
        )
    used = ''.join(f'        <transport_id>{name}</transport_id>\n' for name in names)
    return (
        '  <transport_descriptors>\n'
        '    <transport_descriptor>\n'
        '      <transport_id>swarm_udp</transport_id>\n'
        '      <type>UDPv4</type>\n'
        f'{details}'
        '    </transport_descriptor>\n'
        f'{shared_memory}'
        '  </transport_descriptors>\n'
    ), (
        f'      <userTransports>\n{used}      </userTransports>\n'
        '      <useBuiltinTransports>false</useBuiltinTransports>\n'
    )
