"""DDS environment variables and profiles that implement the network settings of swarm.yaml."""

from __future__ import annotations

from collections.abc import Mapping, MutableMapping
from dataclasses import replace
import ipaddress
import os
from pathlib import Path
import shlex

from swarm_consensus.core.processes import cyclone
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
_BUILTIN = 'FASTDDS_BUILTIN_TRANSPORTS'
# Internal transport, not available in swarm.yaml: rmw_fastrtps's LOCALHOST without shared memory.
_LOCALHOST_UDP = 'localhost_udp'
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
# Profile files that Fast DDS 3 and 2 load automatically from the working directory.
_FASTDDS_DEFAULTS = ('DEFAULT_FASTDDS_PROFILES.xml', 'DEFAULT_FASTRTPS_PROFILES.xml')
# Profiles for processes started outside the composition: `swarm`, clients and `ros2 run` nodes. The
# second applies if ROS_STATIC_PEERS is set.
PROFILE = Path(__file__).with_name('fastdds_profile.xml')
PEERS_PROFILE = Path(__file__).with_name('fastdds_profile_peers.xml')
# For a camera driver, whose best-effort images exceed the default shared memory.
CAMERA_PROFILE = Path(__file__).with_name('fastdds_profile_camera.xml')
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
# A node whose graph stays on the robot asks all ports of its domain, since it has no multicast.
_DOMAIN_PARTICIPANTS = 120

# With LOCALHOST, Fast DDS discovers at most this many participants per host, because it probes only
# their ports. Any further ones never discover each other.
LOCALHOST_PARTICIPANTS_MAX = 32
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
    if network.link != 'shared':
        return replace(network, transport='udp') if network.transport == 'default' else network
    chosen = network.transport != 'default' or _user_has_profile() or os.environ.get(_BUILTIN)
    if chosen or 'fastrtps' not in in_use(network):
        return network
    if _reaches_other_hosts(network):
        return replace(network, transport='udp')
    # Only rmw_fastrtps implements these settings, and it always adds shared memory.
    if network.discovery == 'off' or network.static_peers or os.environ.get('ROS_STATIC_PEERS'):
        return network
    # This transport is internal, so it is not among the declared choices.
    return replace(network, transport=_LOCALHOST_UDP)  # type: ignore[arg-type]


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


def _is_confined(network: NetworkSettings) -> bool:
    """
    Return whether the sockets of the graph must be bound to loopback.

    The range LOCALHOST does not do that: it accepts every host that has this one as a static peer.
    Multicast is off too, because the kernel would deliver it from any interface.
    """
    return network.link != 'shared' and not network.graph_interface


def asks_this_host_alone() -> bool:
    """Return whether this process uses our profile that emulates the LOCALHOST range."""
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
    return uses_fastdds and bool(network.interface) and not _is_loopback(network.interface)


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
    if _needs_loopback_profile(network):
        # With LOCALHOST, rmw_fastrtps adds its own transports, including shared memory, regardless
        # of the settings. The profile restricts traffic to loopback itself, using multicast there.
        variables['ROS_AUTOMATIC_DISCOVERY_RANGE'] = _RANGES['subnet']
    elif _discovers_on_loopback(network) and network.middleware in _WITH_FASTDDS:
        # With SUBNET, rmw_fastrtps would add multicast to the profile's initial peer.
        variables['ROS_AUTOMATIC_DISCOVERY_RANGE'] = _RANGES['system_default']
    if network.domain_id >= 0:
        variables['ROS_DOMAIN_ID'] = str(network.domain_id)
    if network.static_peers or (network.link != 'shared' and os.environ.get('ROS_STATIC_PEERS')):
        variables['ROS_STATIC_PEERS'] = ';'.join(network.static_peers)
    if network.discovery != 'system_default' and os.environ.get('ROS_LOCALHOST_ONLY') == '1':
        # On Jazzy, this variable would override the discovery range and static peers.
        variables['ROS_LOCALHOST_ONLY'] = '0'
    if network.middleware != 'default':
        variables['RMW_IMPLEMENTATION'] = network.middleware
    if network.transport == 'udp' and not _describes_transports(network):
        variables[_BUILTIN] = 'UDPv4'
    if network.middleware in _WITH_CYCLONE:
        variables |= _cyclone_variables(network, robots)
    return variables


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
    if not transports[0] and _user_has_profile():
        return {}
    profile = _fastdds_profile(*transports, hears_itself, _discovery_xml(network, robots))
    return dict.fromkeys(_profile_variables(), profile)


def use_profile(environ: MutableMapping[str, str] = os.environ) -> None:
    """
    Configure DDS in this process to reach the robots, unless the user has configured it.

    Fast DDS features that ROS does not use are disabled. If ROS is restricted to loopback, so is
    Cyclone DDS, as on the robots; otherwise it would not find them. Both read these settings when
    the first participant is created, so call this before rclpy.init.
    """
    if not _user_has_profile(environ):
        profile = PEERS_PROFILE if _probes_static_peers(environ) else PROFILE
        environ.update(dict.fromkeys(_profile_variables(), str(profile)))
    if cyclone.stays_here(environ) and not environ.get('CYCLONEDDS_URI'):
        environ['CYCLONEDDS_URI'] = cyclone.loopback(environ)


def camera_profile_setting() -> str:
    """Return the assignment that applies `CAMERA_PROFILE` in a shell."""
    return f'{_profile_variables()[0]}={shlex.quote(str(CAMERA_PROFILE))}'


def builtin_udp_variables(environ: Mapping[str, str] = os.environ) -> dict[str, str]:
    """Return what turns shared memory off in a node that `ros2 run` starts; {} if nothing can."""
    reach = environ.get('ROS_AUTOMATIC_DISCOVERY_RANGE') or 'SUBNET'
    # In the other cases, the user, our profile for peers or rmw_fastrtps chooses the transports.
    has_builtin_transports = (
        reach.upper() in ('SUBNET', 'SYSTEM_DEFAULT')
        and environ.get('ROS_LOCALHOST_ONLY') != '1'
        and not environ.get('ROS_STATIC_PEERS')
        and not environ.get(_BUILTIN)
        and not _user_has_profile(environ)
    )
    return {_BUILTIN: 'UDPv4'} if has_builtin_transports else {}


def _probes_static_peers(environ: Mapping[str, str]) -> bool:
    """Return whether a profile must set how many participants to probe per static peer."""
    # With LOCALHOST, rmw_fastrtps sets this itself; with the other ranges, it probes no peers.
    reach = environ.get('ROS_AUTOMATIC_DISCOVERY_RANGE') or 'SUBNET'
    return bool(environ.get('ROS_STATIC_PEERS')) and (
        reach.upper() == 'SUBNET' and not environ.get(_BUILTIN)
    )


def _interface(network: NetworkSettings) -> str:
    """Return the interface to which a profile must restrict Fast DDS, or ''."""
    return (
        _LOOPBACK
        if _needs_loopback_profile(network) or _is_confined(network)
        else network.interface
    )


def _discovers_on_loopback(network: NetworkSettings) -> bool:
    """Return whether a profile makes Fast DDS discover by unicast on loopback."""
    return network.transport == _LOCALHOST_UDP or _is_confined(network)


def _describes_transports(network: NetworkSettings) -> bool:
    """Return whether our Fast DDS profile defines the transports."""
    if _interface(network) or network.transport == _LOCALHOST_UDP:
        return True
    return (
        _reaches_other_hosts(network) and not _user_has_profile() and not os.environ.get(_BUILTIN)
    )


def _reaches_other_hosts(network: NetworkSettings) -> bool:
    """Return whether other hosts are reached over transports that a profile can define."""
    # With the other ranges, rmw_fastrtps defines its own transports regardless of the profile.
    return network.discovery in ('subnet', 'system_default')


def stays_here(network: NetworkSettings) -> bool:
    """Return whether all traffic stays on this host."""
    return network.discovery in ('localhost', 'off') and not network.static_peers


def _announcement_s(network: NetworkSettings, robots: int) -> float:
    """Return the period of a participant's discovery announcements, s."""
    if network.static_peers:
        return ANNOUNCEMENT_S_MAX
    least = ANNOUNCEMENT_S_MIN_LOCALHOST if stays_here(network) else ANNOUNCEMENT_S_MIN
    return min(max(ANNOUNCEMENT_S_EACH * robots, least), ANNOUNCEMENT_S_MAX)


def _user_has_profile(environ: Mapping[str, str] = os.environ) -> bool:
    named = {environ.get(name, '') for name in FASTDDS_PROFILES}
    return bool(named - {'', str(PROFILE), str(PEERS_PROFILE)}) or any(
        Path(name).exists() for name in _FASTDDS_DEFAULTS
    )


def _profile_variables() -> tuple[str, ...]:
    """Return the profile variable of the installed Fast DDS; both if ROS is not installed."""
    major = rclpy_major()
    if major is None:
        return FASTDDS_PROFILES
    return FASTDDS_PROFILES[:1] if major >= KILTED_RCLPY else FASTDDS_PROFILES[1:]


def limits_participants(network: NetworkSettings) -> bool:
    """Return whether `LOCALHOST_PARTICIPANTS_MAX` applies."""
    at_risk = network.discovery == 'localhost' and not _needs_loopback_profile(network)
    return at_risk and network.link == 'shared' and network.middleware in _WITH_FASTDDS


def _needs_loopback_profile(network: NetworkSettings) -> bool:
    """Return whether a Fast DDS profile, not the discovery range, enforces loopback."""
    return (
        network.discovery == 'localhost'
        and network.transport == 'udp'
        and network.middleware in _WITH_FASTDDS
        and network.link == 'shared'
    )


def _cyclone_variables(network: NetworkSettings, robots: int) -> dict[str, str]:
    if network.discovery == 'localhost' and not network.static_peers:
        return {'CYCLONEDDS_URI': cyclone.loopback()}
    # Cyclone uses the later of two values, so the user's settings take precedence.
    buffer = f'<Internal><SocketSendBufferSize max="{SEND_BUFFER_BYTES} B"/></Internal>'
    general = ''
    and_loopback = bool(network.interface) and not _is_loopback(network.interface)
    if network.interface:
        key = 'address' if _is_address(network.interface) else 'name'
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
        # This value was set by `use_profile`, because this program is also a client.
        users = ''
    return {'CYCLONEDDS_URI': f'{ours},{users}' if users else ours}


def _escape(text: str) -> str:
    # The module holds a large table, which nodes do not need.
    from html import escape

    return escape(text)


def _is_loopback(interface: str) -> bool:
    return interface in ('lo', _LOOPBACK)


def _is_address(interface: str) -> bool:
    try:
        ipaddress.ip_address(interface)
    except ValueError:
        return False
    return True


def _discovery_xml(network: NetworkSettings, robots: int) -> str:
    """Return the Fast DDS profile XML for the announcement period and destinations."""
    text = _ASK_THIS_HOST if _discovers_on_loopback(network) else ''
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
        '<profiles xmlns="http://www.eprosima.com/XMLSchemas/fastRTPS_Profiles">\n'
        f'{descriptors}'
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
        key = 'address' if _is_address(interface) else 'interface'
        allowed = f'<{key}>{_escape(interface)}</{key}>'
        if network.graph_interface:
            allowed += f'<address>{_LOOPBACK}</address>'
        elif not _is_loopback(interface):
            allowed += _AND_LOOPBACK
        details = f'      <interfaceWhiteList>{allowed}</interfaceWhiteList>\n'
    if interface != _LOOPBACK and network.transport != _LOCALHOST_UDP:
        # A robot must not block in `sendmsg`, even if the kernel grants a smaller buffer.
        details += (
            f'      <sendBufferSize>{SEND_BUFFER_BYTES}</sendBufferSize>\n'
            '      <non_blocking_send>true</non_blocking_send>\n'
        )
    details += f'      <receiveBufferSize>{RECEIVE_BUFFER_BYTES}</receiveBufferSize>\n'
    if network.static_peers or _discovers_on_loopback(network):
        asked = _DOMAIN_PARTICIPANTS if _is_confined(network) else PEER_PARTICIPANTS
        details += f'      <maxInitialPeersRange>{asked}</maxInitialPeersRange>\n'
    names = ['swarm_udp']
    shared_memory = ''
    if network.transport not in ('udp', _LOCALHOST_UDP):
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
