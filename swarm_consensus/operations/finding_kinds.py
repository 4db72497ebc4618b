"""The kinds of findings that only `swarm doctor` and `swarm check` report."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

ROBOT_ABSENT = FindingKind(
    'robot-absent',
    FindingGroup.NETWORK,
    meaning='a robot is not heard, for an unknown cause',
    fix='start it, or run the doctor on its machine',
)
KEY_REFUSED = FindingKind(
    'key-refused',
    FindingGroup.NETWORK,
    meaning="a robot refuses this station's key, or the station refuses the robot's key",
    fix='[admit a new key](keys.md#change-keys-while-the-swarm-runs), or correct `members`',
)
ROBOT_UNLISTED = FindingKind(
    'robot-unlisted',
    FindingGroup.NETWORK,
    meaning="a running robot is missing from this station's file",
    fix="copy the robots' `swarm.yaml`, and restart the station",
)
NO_NETWORK = FindingKind(
    'no-network',
    FindingGroup.NETWORK,
    meaning='this machine or `network.interface` has no IPv4 address',
    fix='connect the machine, or correct the setting',
)
HOST_UNREACHABLE = FindingKind(
    'host-unreachable',
    FindingGroup.NETWORK,
    meaning='a host or router is silent, or its name does not resolve',
    fix='check its power, name, address and firewall',
)
NOTHING_LISTENS = FindingKind(
    'nothing-listens',
    FindingGroup.NETWORK,
    meaning="a host is up, but no program listens on the link's ports",
    fix='start the robot or router; compare `link`, `discovery`, `interface` and the domain',
)
FIREWALL = FindingKind(
    'firewall',
    FindingGroup.NETWORK,
    meaning="a host is up, but the link's ports are blocked on the path",
    fix='[open the named ports](network.md#ports)',
)
PORTS_SILENT = FindingKind(
    'ports-silent',
    FindingGroup.NETWORK,
    meaning="a host is up, but the link's ports are silent. A paused process and a firewall look "
    'the same',
    fix='check that the robot is not stopped or frozen; if it runs, '
    '[open the named ports](network.md#ports)',
)
MULTICAST_BLOCKED = FindingKind(
    'multicast-blocked',
    FindingGroup.NETWORK,
    meaning='a host answers only unicast',
    fix='[set `static_peers`](network.md#robots-that-multicast-does-not-reach)',
)
OTHER_DOMAIN = FindingKind(
    'other-domain',
    FindingGroup.NETWORK,
    meaning='a host answers only in another domain',
    fix='give all robots the same `network`',
)
OTHER_LINK = FindingKind(
    'other-link',
    FindingGroup.NETWORK,
    meaning='a host answers only on another link',
    fix='give all robots the same `network`',
)
DISCOVERY_RANGE = FindingKind(
    'discovery-range',
    FindingGroup.NETWORK,
    meaning='a host, the file or this shell limits discovery to one machine',
    fix='set `discovery: subnet`; pass `swarm.yaml` to commands',
)
ONE_WAY = FindingKind(
    'one-way',
    FindingGroup.NETWORK,
    meaning='packets between hosts or robots pass in one direction only',
    fix='check routes, netmasks and firewalls',
)
PARTITIONED = FindingKind(
    'partitioned',
    FindingGroup.NETWORK,
    meaning='the doctor hears robots that cannot hear each other',
    fix='run the doctor on one of them',
)
MTU_MISMATCH = FindingKind(
    'mtu-mismatch',
    FindingGroup.NETWORK,
    meaning='a host answers small DDS probes, but no fragmented probes',
    fix='use the smallest MTU everywhere; let fragments pass',
)
PACKET_LOSS = FindingKind(
    'packet-loss',
    FindingGroup.NETWORK,
    meaning="at least 15 % of a host's probes or a link's frames are lost",
    fix='check signal and load',
)

FILE_INVALID = FindingKind(
    'file-invalid',
    FindingGroup.FILE,
    meaning='the file is unreadable or invalid, so nothing is examined; only with `--json`',
    fix='correct the named line',
)
SETTING_DOUBTFUL = FindingKind(
    'setting-doubtful', FindingGroup.FILE, meaning='a setting is valid, but probably mistaken'
)
FLEET_TOO_LARGE = FindingKind(
    'fleet-too-large',
    FindingGroup.FILE,
    meaning="a leader's heartbeats exceed a third of `radio_bytes_per_second`",
    fix='raise that budget, or `heartbeat_ticks` and `election_ticks`',
)
TOO_MANY_NODES = FindingKind(
    'too-many-nodes',
    FindingGroup.FILE,
    meaning='DDS cannot connect so many nodes on one machine without multicast',
    fix='run fewer nodes there; with `static_peers`, set `discovery: subnet`',
)
OTHER_MIDDLEWARE = FindingKind(
    'other-middleware',
    FindingGroup.FILE,
    meaning='this shell cannot call the robots',
    fix='[set `RMW_IMPLEMENTATION`](middleware.md#two-middlewares-in-one-domain)',
)
CYCLONE_LOOPBACK = FindingKind(
    'cyclone-loopback',
    FindingGroup.FILE,
    meaning='the nodes use Cyclone DDS on loopback, but this shell does not. A `CYCLONEDDS_URI` '
    'file is not examined',
    fix='[set `CYCLONEDDS_URI`](middleware.md#ros-tools-beside-cyclone-dds)',
)
ZENOH_ROUTER = FindingKind(
    'zenoh-router',
    FindingGroup.FILE,
    meaning="`rmw_zenoh_cpp`'s router, not `swarm.yaml`, determines which hosts reach the ROS "
    'graph',
)
CERTIFICATE_DATE = FindingKind(
    'certificate-date',
    FindingGroup.FILE,
    meaning='a Zenoh certificate is not valid now',
    fix='set the clock, or renew the certificate',
)

CLOCKS_APART = FindingKind(
    'clocks-apart',
    FindingGroup.MACHINE,
    meaning="a robot's clock differs from the majority by over 1 s, or its messages are delayed",
    fix='run chrony or systemd-timesyncd',
)
DISK_TEMPORARY = FindingKind(
    'disk-temporary',
    FindingGroup.MACHINE,
    meaning="the storage is in memory, `/tmp`, `/var/tmp` or a container's file system",
    fix='set `storage: {folder: ...}`, or mount a volume',
)
WIFI_POWER_SAVING = FindingKind(
    'wifi-power-saving',
    FindingGroup.MACHINE,
    meaning="a robot's Wi-Fi [saves power](wifi.md#wi-fi-power-saving), which delays its frames",
    fix="run the printed `iw` command, and set NetworkManager's `wifi.powersave` to 2",
)
SEND_BUFFER_SMALL = FindingKind(
    'send-buffer-small',
    FindingGroup.MACHINE,
    meaning='[unreachable robots](wifi.md#robots-out-of-reach) would block frames to the others',
    fix='run the printed `sysctl` command',
)
RECEIVE_BUFFER_SMALL = FindingKind(
    'receive-buffer-small',
    FindingGroup.MACHINE,
    meaning="the socket's receive buffer holds fewer than two packets per robot",
    fix='run the printed `sysctl` command',
)
