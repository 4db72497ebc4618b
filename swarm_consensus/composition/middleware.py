"""The environment that keeps a swarm's DDS traffic where swarm.yaml wants it."""

from __future__ import annotations

from collections.abc import Mapping, MutableMapping
from dataclasses import replace
from html import escape
from importlib.metadata import PackageNotFoundError, version
import ipaddress
import os
from pathlib import Path

from swarm_consensus.composition import cyclone
from swarm_consensus.composition.swarm import Network

_RANGES = {
    'localhost': 'LOCALHOST',
    'subnet': 'SUBNET',
    'off': 'OFF',
    'system_default': 'SYSTEM_DEFAULT',
}
_LOOPBACK = '127.0.0.1'
# Fast DDS 3 (Kilted and later) and Fast DDS 2 (Jazzy) look for their profiles under these. Version
# 3 still loads what stands under the old name too, and complains of everything that comes twice.
FASTDDS_PROFILES = ('FASTDDS_DEFAULT_PROFILES_FILE', 'FASTRTPS_DEFAULT_PROFILES_FILE')
_BUILTIN = 'FASTDDS_BUILTIN_TRANSPORTS'
# A transport that no swarm.yaml names: what rmw_fastrtps makes of LOCALHOST, less shared memory.
_LOCALHOST_UDP = 'localhost_udp'
# A unicast locator keeps Fast DDS from listening to multicast, and a peer from sending it.
_ASK_THIS_HOST = (
    '        <metatrafficUnicastLocatorList><locator/></metatrafficUnicastLocatorList>\n'
    '        <initialPeersList>\n'
    f'          <locator><udpv4><address>{_LOOPBACK}</address></udpv4></locator>\n'
    '        </initialPeersList>\n'
)
# What Fast DDS 3 and 2 read in the working directory, without being told.
_FASTDDS_DEFAULTS = ('DEFAULT_FASTDDS_PROFILES.xml', 'DEFAULT_FASTRTPS_PROFILES.xml')
# For a process that nobody composed: `swarm`, clients, nodes by `ros2 run`. The second is for one
# that has ROS_STATIC_PEERS.
PROFILE = Path(__file__).with_name('fastdds_profile.xml')
PEERS_PROFILE = Path(__file__).with_name('fastdds_profile_peers.xml')
_KILTED_RCLPY = 9  # major version
# While the kernel asks a silent neighbour for its link address, some 3 s long and then anew, it
# keeps datagrams for it (`unres_qlen_bytes`, as much as a send buffer has by default) and counts
# them against the buffer of the socket that serves all. Two robots out of reach and DDS stands
# still in `sendmsg`, for those in reach too: https://github.com/ros2/rmw_fastrtps/issues/609. With
# this much, of which the kernel grants net.core.wmem_max and doubles it, there is room for 157.
SEND_BUFFER_BYTES = 16 << 20
# DDS says every 3 s (Fast DDS) or 8 s (Cyclone DDS) that a participant is there, which is how those
# find each other again that were out of reach for longer than a lease. Robots say it more often.
# Fast DDS says it once to all and once to each that it knows, 600 bytes each time.
ANNOUNCEMENT_S_MIN = 1.0
# On one host they say it more often still. A newcomer of Fast DDS announces itself before it reads
# what comes in, and who knows it already does not answer a second time. Over loopback answers come
# within that moment, so half of all clients, and of robots that begin anew, waited for what the
# others say by themselves, up to 3 s.
ANNOUNCEMENT_S_MIN_LOCALHOST = 0.3
ANNOUNCEMENT_S_MAX = 3.0
ANNOUNCEMENT_S_EACH = 0.1
# So the announcements of Fast DDS grow with the square of the swarm. On a network the period is
# stretched to keep them at this rate. Larger swarms use multicast instead, although Wi-Fi does not
# repeat it: a longer period would keep clients waiting, and come too close to the lease of 20 s.
ANNOUNCEMENTS_PER_S = 100
UNICAST_ROBOTS_MAX = 16
UNICAST_ANNOUNCEMENT_S_MAX = 4.0
# A leader gets frames from all robots at once, and all topics share one socket. The default buffer
# holds about 90 full packets. The kernel grants at most net.core.rmem_max.
RECEIVE_BUFFER_BYTES = 4 << 20
# Where a host of `static_peers` has a node, DDS can only guess: it announces itself to the ports of
# the first so many. Fast DDS asks 4 by itself, which are taken where a robot has drivers, and then
# robots never meet. Each announcement takes 18 kB per peer, so there they are made no more often
# than Fast DDS makes them by itself: 6 kB/s.
PEER_PARTICIPANTS = 32
_LIMITS = ('core/wmem_max', 'ipv4/neigh/default/unres_qlen_bytes')
_SYSCTL = Path('/proc/sys/net')

# With LOCALHOST, Fast DDS finds no more participants of a host than these: it asks their ports in
# turn, and the rest never hear of each other.
LOCALHOST_PARTICIPANTS_MAX = 32
# What ROS takes where nothing is said.
_ROS_DEFAULT = 'rmw_fastrtps_cpp'


def without_shared_memory(network: Network) -> Network:
    """
    Return the network of a node that takes no pictures: on UDP alone, unless the user has chosen.

    If a process is killed while it reads from shared memory, whoever sends to it next can spin for
    ever (https://github.com/eProsima/Fast-DDS/issues/6484). A crashed driver or tool must not take
    the robot out of its swarm, nor hold up its `velocity_gate`.
    """
    used = os.environ.get('RMW_IMPLEMENTATION') or _ROS_DEFAULT
    if network.middleware != 'default':
        used = network.middleware
    chosen = network.transport != 'default' or _user_has_profile() or os.environ.get(_BUILTIN)
    if chosen or 'fastrtps' not in used:
        return network
    if _reaches_out(network):
        return replace(network, transport='udp')
    # Only rmw_fastrtps can do these, and it adds shared memory then.
    if network.discovery == 'off' or network.static_peers or os.environ.get('ROS_STATIC_PEERS'):
        return network
    return replace(network, transport=_LOCALHOST_UDP)


def asks_this_host_alone() -> bool:
    """Whether a profile of ours does in this process what the discovery range LOCALHOST does."""
    named = (os.environ.get(name, '') for name in FASTDDS_PROFILES)
    # Of a profile that cannot be read Fast DDS says so.
    readable = (Path(path) for path in named if os.path.isfile(path) and os.access(path, os.R_OK))
    return any(_ASK_THIS_HOST.encode() in path.read_bytes() for path in readable)


def environment(network: Network, robots: int = 0) -> dict[str, str]:
    """
    Return the environment variables of a node.

    :param robots: of the swarm, for the node by which a robot meets the others; 0: for any other.
    """
    variables = {'ROS_AUTOMATIC_DISCOVERY_RANGE': _RANGES[network.discovery]}
    if _loopback_profile(network):
        # LOCALHOST makes rmw_fastrtps describe transports of its own, shared memory among them,
        # whatever was asked. The profile keeps to loopback by itself, with multicast there.
        variables['ROS_AUTOMATIC_DISCOVERY_RANGE'] = _RANGES['subnet']
    elif network.transport == _LOCALHOST_UDP:
        # Under SUBNET rmw_fastrtps would add multicast to the peer of the profile.
        variables['ROS_AUTOMATIC_DISCOVERY_RANGE'] = _RANGES['system_default']
    if network.domain_id >= 0:
        variables['ROS_DOMAIN_ID'] = str(network.domain_id)
    if network.static_peers:
        variables['ROS_STATIC_PEERS'] = ';'.join(network.static_peers)
    if network.discovery != 'system_default' and os.environ.get('ROS_LOCALHOST_ONLY') == '1':
        # Jazzy would keep to this machine by it, whatever the two above say.
        variables['ROS_LOCALHOST_ONLY'] = '0'
    if network.middleware != 'default':
        variables['RMW_IMPLEMENTATION'] = network.middleware
    if network.transport == 'udp' and not _describes_transports(network):
        variables[_BUILTIN] = 'UDPv4'
    if network.middleware != 'rmw_fastrtps_cpp':
        variables |= _cyclone(network, robots)
    return variables


def files(network: Network, hears_itself: bool = True, robots: int = 0) -> dict[str, str]:
    """
    Return the variables that must name a file, and the text of the file.

    :param robots: as in `environment`.
    :param hears_itself: False for a process that has no use for what it publishes itself, such as
        consensus_node: of the frames that reach it, every third would be its own in a swarm of
        three. A profile that the user has set is left alone where nothing else needs one.
    """
    if network.middleware == 'rmw_cyclonedds_cpp':
        return {}
    transports = _transports(network) if _describes_transports(network) else ('', '')
    if not transports[0] and _user_has_profile():
        return {}
    profile = _fastdds_profile(*transports, hears_itself, _discovery(network, robots))
    return dict.fromkeys(_profile_variables(), profile)


def use_profile(environ: MutableMapping[str, str] = os.environ) -> None:
    """
    Have DDS in this process meet the robots, unless the user has a configuration.

    Fast DDS does without what ROS has no use for; Cyclone DDS is kept on loopback where ROS is, as
    it is in the robots, which it else does not find there. Both read it when the first participant
    is made, so this stands before rclpy.init.
    """
    if not _user_has_profile(environ):
        profile = PEERS_PROFILE if _asks_peers(environ) else PROFILE
        environ.update(dict.fromkeys(_profile_variables(), str(profile)))
    if cyclone.stays_here(environ) and not environ.get('CYCLONEDDS_URI'):
        environ['CYCLONEDDS_URI'] = cyclone.loopback(environ)


def _asks_peers(environ: Mapping[str, str]) -> bool:
    """Whether a profile must say how many participants of a static peer Fast DDS asks."""
    # With LOCALHOST rmw_fastrtps says so itself, and with the other ranges it asks no peers.
    reach = environ.get('ROS_AUTOMATIC_DISCOVERY_RANGE') or 'SUBNET'
    return bool(environ.get('ROS_STATIC_PEERS')) and (
        reach.upper() == 'SUBNET' and not environ.get(_BUILTIN)
    )


def _interface(network: Network) -> str:
    """Return what Fast DDS has to be kept to by a profile; '': nothing."""
    return _LOOPBACK if _loopback_profile(network) else network.interface


def _describes_transports(network: Network) -> bool:
    """Whether a Fast DDS profile of ours says how datagrams are sent."""
    if _interface(network) or network.transport == _LOCALHOST_UDP:
        return True
    return _reaches_out(network) and not _user_has_profile() and not os.environ.get(_BUILTIN)


def _reaches_out(network: Network) -> bool:
    """Whether other hosts are reached, by transports that a profile of Fast DDS may describe."""
    # With the other ranges rmw_fastrtps describes transports of its own, whatever a profile says.
    return network.discovery in ('subnet', 'system_default')


def _stays_here(network: Network) -> bool:
    """Whether nothing is sent to other hosts."""
    return network.discovery in ('localhost', 'off') and not network.static_peers


def _announcement_s(network: Network, robots: int) -> float:
    """Return how often a participant is to say that it is there, s."""
    if network.static_peers:
        return ANNOUNCEMENT_S_MAX
    least = ANNOUNCEMENT_S_MIN_LOCALHOST if _stays_here(network) else ANNOUNCEMENT_S_MIN
    return min(max(ANNOUNCEMENT_S_EACH * robots, least), ANNOUNCEMENT_S_MAX)


def _user_has_profile(environ: Mapping[str, str] = os.environ) -> bool:
    named = {environ.get(name, '') for name in FASTDDS_PROFILES}
    return bool(named - {'', str(PROFILE), str(PEERS_PROFILE)}) or any(
        Path(name).exists() for name in _FASTDDS_DEFAULTS
    )


def _profile_variables() -> tuple[str, ...]:
    """Return what the Fast DDS of this ROS reads; both names where no ROS is installed."""
    try:
        major = int(version('rclpy').partition('.')[0])
    except PackageNotFoundError:
        return FASTDDS_PROFILES
    return FASTDDS_PROFILES[:1] if major >= _KILTED_RCLPY else FASTDDS_PROFILES[1:]


def warnings(network: Network, nodes: int, robots: int, sysctl: Path = _SYSCTL) -> list[str]:
    """
    Return what a swarm would suffer from on this machine, each with what to change.

    :param nodes: that run on it.
    :param robots: of the whole swarm.
    :param sysctl: where the kernel tells its limits.
    """
    return [text for text in (_crowded(network, nodes), _cramped(network, robots, sysctl)) if text]


def unasked(network: Network, environ: Mapping[str, str] = os.environ) -> str:
    """Return what to set in a shell from which robots of this file are heard, and answer nobody."""
    theirs, ours = network.middleware, environ.get('RMW_IMPLEMENTATION') or _ROS_DEFAULT
    if theirs == 'default' or theirs.removesuffix('_cpp') in ours:
        return ''
    return (
        f'robots use {theirs}, and take no requests of {ours}, as programs of this shell have it: '
        f'`export RMW_IMPLEMENTATION={theirs}`'
    )


def _cramped(network: Network, robots: int, sysctl: Path) -> str:
    """Return what to change if robots out of reach would hold up what goes to those in reach."""
    if _stays_here(network):
        return ''
    try:
        granted, kept = (int((sysctl / name).read_text()) for name in _LIMITS)
    except OSError:
        # No Linux, or a container that does not tell: nothing is known.
        return ''
    room, needed = 2 * min(granted, SEND_BUFFER_BYTES), (robots - 1) * kept
    if needed <= room or granted >= SEND_BUFFER_BYTES:
        return ''
    return (
        f'with {room // kept} robots or more out of reach this machine would lose, for seconds, '
        f'what it sends to those in reach: `sysctl -w net.core.wmem_max={-(-needed // 2)}` makes '
        f'room for a swarm of {robots} (now {granted})'
    )


def _crowded(network: Network, nodes: int) -> str:
    """Return what to change if so many nodes on one machine would not all find each other."""
    at_risk = network.discovery == 'localhost' and not _loopback_profile(network)
    if not at_risk or network.middleware == 'rmw_cyclonedds_cpp':
        return ''
    if nodes < LOCALHOST_PARTICIPANTS_MAX:
        return ''
    return (
        f'{nodes} nodes on this machine: with `discovery: localhost` Fast DDS connects '
        f'{LOCALHOST_PARTICIPANTS_MAX} at most; set `network: {{transport: udp}}`'
    )


def _loopback_profile(network: Network) -> bool:
    """Whether a Fast DDS profile, and not the discovery range, keeps the swarm on loopback."""
    return (
        network.discovery == 'localhost'
        and network.transport == 'udp'
        and network.middleware != 'rmw_cyclonedds_cpp'
    )


def _cyclone(network: Network, robots: int) -> dict[str, str]:
    if network.discovery == 'localhost' and not network.static_peers:
        return {'CYCLONEDDS_URI': cyclone.loopback()}
    # Of two values Cyclone takes the later one, so what the user has set holds.
    buffer = f'<Internal><SocketSendBufferSize max="{SEND_BUFFER_BYTES} B"/></Internal>'
    general = ''
    if network.interface:
        key = 'address' if _is_address(network.interface) else 'name'
        interface = f'<NetworkInterface {key}="{escape(network.interface)}"/>'
        general = f'<General><Interfaces>{interface}</Interfaces></General>'
    discovery = cyclone.lasting_peers()
    if robots:
        discovery += f'<SPDPInterval>{_announcement_s(network, robots)} s</SPDPInterval>'
    if discovery:
        general += f'<Discovery>{discovery}</Discovery>'
    ours = f'<CycloneDDS><Domain>{general}{buffer}</Domain></CycloneDDS>'
    users = '' if network.interface else os.environ.get('CYCLONEDDS_URI', '')
    if users == cyclone.loopback():
        # Of `use_profile`, in a program that is a client as well.
        users = ''
    return {'CYCLONEDDS_URI': f'{ours},{users}' if users else ours}


def _is_address(interface: str) -> bool:
    try:
        ipaddress.ip_address(interface)
    except ValueError:
        return False
    return True


def _discovery(network: Network, robots: int) -> str:
    """Return how often a participant of Fast DDS announces itself, and to whom."""
    text = _ASK_THIS_HOST if network.transport == _LOCALHOST_UDP else ''
    if robots:
        period_s = _announcement_s(network, robots)
        peers = network.static_peers or os.environ.get('ROS_STATIC_PEERS')
        if robots > UNICAST_ROBOTS_MAX and network.discovery == 'subnet' and not peers:
            text += '        <avoid_builtin_multicast>false</avoid_builtin_multicast>\n'
        elif not _stays_here(network):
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
    # Fast DDS 3 asks others how their types are made, of which ROS makes no use, and now and then
    # crashes while it does: TypeLookupManager::notify_callbacks goes through a list that another
    # thread adds to.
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
        f'{used}{discovery}'
        '      <propertiesPolicy>\n        <properties>\n'
        f'{properties}'
        '        </properties>\n      </propertiesPolicy>\n'
        '    </rtps>\n'
        '  </participant>\n'
        '</profiles>\n'
    )


def _transports(network: Network) -> tuple[str, str]:
    """Return the descriptors of transports, and what has a participant use them."""
    interface = _interface(network)
    details = ''
    if interface:
        # Fast DDS takes interfaces only for transports that are described in a profile. Robots of
        # one machine still find each other: the interface's own address loops back.
        key = 'address' if _is_address(interface) else 'interface'
        details = (
            f'      <interfaceWhiteList><{key}>{escape(interface)}</{key}></interfaceWhiteList>\n'
        )
    if interface != _LOOPBACK and network.transport != _LOCALHOST_UDP:
        # A robot must not wait in `sendmsg`, even where the buffer is not granted.
        details += (
            f'      <sendBufferSize>{SEND_BUFFER_BYTES}</sendBufferSize>\n'
            '      <non_blocking_send>true</non_blocking_send>\n'
        )
    details += f'      <receiveBufferSize>{RECEIVE_BUFFER_BYTES}</receiveBufferSize>\n'
    if network.static_peers or network.transport == _LOCALHOST_UDP:
        details += f'      <maxInitialPeersRange>{PEER_PARTICIPANTS}</maxInitialPeersRange>\n'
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
