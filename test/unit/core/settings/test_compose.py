"""Tests of composing the list of nodes of a swarm."""

from __future__ import annotations

from pathlib import Path
from xml.etree import ElementTree

import pytest

from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.health.machine import kernel_limits
from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.operations.file_findings import check_findings, start_findings
from swarm_consensus.simulation.node.simulated import simulated
from swarm_consensus.views.view_spec import compose_view

SMALL = (
    'swarm: team\nrobots: [a, b]\nsubjects:\n  sign: {labels: [stop, go], settle: 10 ms}\n  mode:\n'
)


def read(content: str, folder: Path = Path('/somewhere')) -> Swarm:
    return parse_swarm(content, folder / 'swarm.yaml')


def environment_of(network: str) -> dict[str, str]:
    return dict(compose(read(SMALL + f'network: {network}\n'))[0].environment)


def test_small_swarm_composes_to_exact_node_specs() -> None:
    """A node of the smallest swarm is started with exactly the expected settings."""
    first, second = compose(read(SMALL))
    assert first == NodeSpec(
        robot='a',
        package='swarm_consensus',
        executable='consensus_node',
        name='consensus_node',
        namespace='/a',
        parameters={
            'swarm': 'team',
            'robot': 'a',
            'robots': ['a', 'b'],
            'subjects': ['sign', 'mode'],
            'subject.sign.labels': ['stop', 'go'],
            'subject.sign.settle': 0.01,
        },
        remappings=(),
        environment={
            # The DDS profile restricts the node to this host.
            'ROS_AUTOMATIC_DISCOVERY_RANGE': 'SYSTEM_DEFAULT',
            'CYCLONEDDS_URI': first.environment['CYCLONEDDS_URI'],
        },
        files=first.files,
        hang_timeout_s=30.0,
    )
    assert (second.robot, second.full_name) == ('b', '/b/consensus_node')
    assert second.parameters['robots'] == ['a', 'b']


def test_inference_nodes_follow_consensus_node_and_get_robot_and_labels(tmp_path: Path) -> None:
    (tmp_path / 'm.onnx').touch()
    swarm = read(
        SMALL + 'inference:\n  - {subject: sign, model: m.onnx, topic: camera/image}\n'
        '  - {name: lidar, subject: sign/wall, model: m.onnx, input: laser_scan}\n',
        tmp_path,
    )
    specs = compose(swarm)
    assert [spec.full_name for spec in specs] == [
        '/a/consensus_node',
        '/a/inference_sign',
        '/a/lidar',
        '/b/consensus_node',
        '/b/inference_sign',
        '/b/lidar',
    ]
    assert specs[1].parameters == {
        'robot': 'a',
        'labels': ['stop', 'go'],
        'subject': 'sign',
        'model': str(tmp_path / 'm.onnx'),
        'topic': 'camera/image',
    }
    assert specs[5].parameters['labels'] == ['stop', 'go']
    assert specs[5].executable == 'inference_node'


def test_composing_one_robot_still_lists_all_robots() -> None:
    (spec,) = compose(read(SMALL), 'b')
    assert spec.robot == 'b'
    assert spec.parameters['robots'] == ['a', 'b']
    with pytest.raises(KeyError):
        compose(read(SMALL), 'c')


def test_simulated_time_reaches_every_node() -> None:
    specs = compose(read(SMALL), use_sim_time=True)
    assert all(spec.parameters['use_sim_time'] is True for spec in specs)
    assert all('use_sim_time' not in spec.parameters for spec in compose(read(SMALL)))


def test_storage_directory_is_absolute(tmp_path: Path) -> None:
    spec = compose(read(SMALL + 'storage: {folder: state}\n', tmp_path))[0]
    assert spec.parameters['storage_folder'] == str(tmp_path / 'state')


def test_keys_directory_is_absolute_and_passed_to_every_robot(tmp_path: Path) -> None:
    spec = compose(read(SMALL + 'keys: {folder: ""}\n', tmp_path))[0]
    assert 'keys_folder' not in spec.parameters
    specs = compose(read(SMALL + 'keys: {folder: keys}\n', tmp_path))
    folders = [s.parameters['keys_folder'] for s in specs if s.executable == 'consensus_node']
    assert folders and set(folders) == {str(tmp_path / 'keys')}
    spec = compose(read(SMALL + 'keys: {folder: /etc/keys}\n', tmp_path))[0]
    assert spec.parameters['keys_folder'] == '/etc/keys'


def test_storage_section_sets_on_damage_parameter(tmp_path: Path) -> None:
    assert 'storage_on_damage' not in compose(read(SMALL, tmp_path))[0].parameters
    spec = compose(read(SMALL + 'storage: {on_damage: refuse}\n', tmp_path))[0]
    assert spec.parameters['storage_on_damage'] == 'refuse'


def test_every_robot_is_configured_with_all_weights() -> None:
    """All robots are configured with all weights, so none is trusted to report its own."""
    robots = '[a, {name: b, consensus: {weight: 0.5}}]'
    content = f'swarm: team\nrobots: {robots}\nsubjects: {{mode: {{}}}}\n'
    first, second = compose(read(content))
    assert first.parameters['weights'] == second.parameters['weights'] == [1.0, 0.5]
    first, second = compose(read(content + 'consensus: {weight: 3}\n'))
    assert first.parameters['weights'] == second.parameters['weights'] == [3.0, 0.5]
    assert 'weights' not in compose(read(SMALL))[0].parameters


def test_command_hints_work_in_unconfigured_shell() -> None:
    """Command hints are set only if the robot name alone does not reach the robot."""
    for network in ('', 'network: {transport: udp}\n'):
        assert 'members_commands' not in compose(read(SMALL + network))[0].parameters
    content = (
        'swarm: team\nrobots: [a, {name: b, namespace: fleet/b}]\nsubjects: {mode: {}}\n'
        'network: {open: true, discovery: subnet, domain_id: 7,\n'
        '  static_peers: [10.0.0.2, 10.0.0.3]}\n'
    )
    variables = (
        "ROS_AUTOMATIC_DISCOVERY_RANGE=SUBNET ROS_DOMAIN_ID=7 ROS_STATIC_PEERS='10.0.0.2;10.0.0.3'"
    )
    for spec in compose(read(content)):
        assert spec.parameters['members_commands'] == [
            f'{variables} swarm members --robot a',
            f'{variables} swarm members --robot b --namespace /fleet/b',
        ]


def test_topics_become_remappings_and_qos_overrides(tmp_path: Path) -> None:
    (tmp_path / 'm.onnx').touch()
    swarm = read(
        SMALL + 'inference: [{subject: sign, model: m.onnx}]\n'
        'topics:\n'
        '  belief: {name: seen, depth: 3}\n'
        '  decision: {name: /fleet/decision, reliability: best_effort}\n'
        '  decide: ask\n'
        '  frames_belief: {depth: 7}\n',
        tmp_path,
    )
    consensus, inference = compose(swarm, 'a')
    assert consensus.remappings == (
        ('belief', 'seen'),
        ('decision', '/fleet/decision'),
        ('decide/_action/send_goal', 'ask/_action/send_goal'),
        ('decide/_action/cancel_goal', 'ask/_action/cancel_goal'),
        ('decide/_action/get_result', 'ask/_action/get_result'),
        ('decide/_action/feedback', 'ask/_action/feedback'),
        ('decide/_action/status', 'ask/_action/status'),
    )
    assert inference.remappings == (('belief', 'seen'),)
    overrides = {k: v for k, v in consensus.parameters.items() if k.startswith('qos_')}
    assert overrides == {
        'qos_overrides./a/seen.subscription.depth': 3,
        'qos_overrides./fleet/decision.publisher.reliability': 'best_effort',
        'qos_overrides./swarm/frames/belief.publisher.depth': 7,
        'qos_overrides./swarm/frames/belief.subscription.depth': 7,
    }
    assert inference.parameters['qos_overrides./a/seen.publisher.depth'] == 3


def test_view_and_sim_nodes_get_topic_remappings(tmp_path: Path) -> None:
    (tmp_path / 'm.onnx').touch()
    swarm = read(
        SMALL + 'inference: [{subject: sign, model: m.onnx}]\n'
        'topics: {odom: wheels, swarm_markers: {name: picture, depth: 3}, radio_links: /air, '
        'adopt_model: swap}\n',
        tmp_path,
    )
    view, (world, consensus, inference, *_) = compose_view(swarm), simulated(swarm)
    odom = (('/a/odom', '/a/wheels'), ('/b/odom', '/b/wheels'))
    assert view.remappings == (('/swarm_markers', '/picture'), *odom)
    assert view.parameters['qos_overrides./picture.publisher.depth'] == 3
    assert world.remappings == (*odom, ('/radio_links', '/air'))
    assert consensus.remappings == (('/radio_links', '/air'),)
    # A robot may have several of these nodes.
    assert inference.remappings == (('~/adopt_model', '~/swap'),)


def test_network_section_sets_environment_variables(monkeypatch: pytest.MonkeyPatch) -> None:
    network = (
        '{open: true, domain_id: 42, discovery: subnet, static_peers: [10.0.0.2, base.local], '
        'middleware: rmw_fastrtps_cpp, transport: udp}'
    )
    without_a_profile_of_the_users(monkeypatch)
    variables = {
        'ROS_DOMAIN_ID': '42',
        'ROS_AUTOMATIC_DISCOVERY_RANGE': 'SUBNET',
        'ROS_STATIC_PEERS': '10.0.0.2;base.local',
        'RMW_IMPLEMENTATION': 'rmw_fastrtps_cpp',
    }
    assert environment_of(network) == variables
    # With a user-supplied profile, the transport is still requested by an environment variable.
    monkeypatch.setenv('FASTDDS_DEFAULT_PROFILES_FILE', '/etc/dds.xml')
    assert environment_of(network) == variables | {'FASTDDS_BUILTIN_TRANSPORTS': 'UDPv4'}


def test_shared_models_are_passed_to_consensus_node(tmp_path: Path) -> None:
    for name in ('a.onnx', 'b.onnx'):
        (tmp_path / name).touch()
    swarm = read(
        SMALL + 'inference:\n  - {name: left, subject: sign, model: a.onnx, exchange: signs}\n'
        '  - {name: right, subject: sign, model: a.onnx, exchange: signs}\n'
        '  - {name: other, subject: sign/1, model: b.onnx, exchange: walls}\n'
        '  - {name: alone, subject: sign/2, model: b.onnx}\n',
        tmp_path,
    )
    parameters = compose(swarm)[0].parameters
    assert parameters['models'] == ['signs', 'walls']
    assert parameters['model_files'] == [str(tmp_path / 'a.onnx'), str(tmp_path / 'b.onnx')]
    assert parameters['model_trials'] == ['signs/left', 'signs/right', 'walls/other']


def test_tracking_is_enabled_by_detectors_that_locate_objects(tmp_path: Path) -> None:
    (tmp_path / 'yolo.onnx').write_bytes(b'')

    def consensus(*lines: str) -> dict[str, object]:
        entry = ['  - task: detection', '    model: yolo.onnx', *(f'    {line}' for line in lines)]
        content = SMALL + 'inference:\n' + '\n'.join(entry) + '\n'
        return dict(compose(read(content, tmp_path))[0].parameters)

    assert 'tracks' not in consensus()
    for lines, topic in (
        (['places: ground'], 'camera_info'),
        (['places: depth', 'topic: /cam/image_raw'], '/cam/camera_info'),
        (['places: scan', 'topic: cam/rgb/compressed'], 'cam/camera_info'),
        (['places: ground', 'topic: a/b', 'places_camera_info: c'], 'c'),
    ):
        parameters = consensus(*lines)
        assert (parameters['tracks'], parameters['tracks_camera_info']) == (True, [topic]), lines


def test_cyclone_is_restricted_to_loopback_by_default() -> None:
    uri = environment_of('{middleware: rmw_cyclonedds_cpp}')['CYCLONEDDS_URI']
    interfaces = ElementTree.fromstring(uri).findall('Domain/General/Interfaces/NetworkInterface')
    assert [interface.attrib for interface in interfaces] == [{'address': '127.0.0.1'}]


def test_cyclone_is_not_restricted_to_loopback_with_static_peers(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """With static peers, ROS configures Cyclone's discovery, so loopback is not enforced."""
    without_a_profile_of_the_users(monkeypatch)
    peers = 'open: true, middleware: rmw_cyclonedds_cpp, transport: udp, static_peers: [10.0.0.2]'
    environment = environment_of(f'{{{peers}}}')
    assert environment['ROS_AUTOMATIC_DISCOVERY_RANGE'] == 'LOCALHOST'
    assert environment['ROS_STATIC_PEERS'] == '10.0.0.2'
    uri = ElementTree.fromstring(environment['CYCLONEDDS_URI'])
    assert uri.find('Domain/General') is None
    assert uri.find('Domain/Discovery/Peers') is None


@pytest.mark.parametrize(
    ('reach', 'said'), [('localhost', '0'), ('subnet', '0'), ('system_default', None)]
)
def test_discovery_setting_overrides_ros_localhost_only(
    monkeypatch: pytest.MonkeyPatch, reach: str, said: str | None
) -> None:
    monkeypatch.delenv('ROS_LOCALHOST_ONLY', raising=False)
    assert 'ROS_LOCALHOST_ONLY' not in environment_of(f'{{open: true, discovery: {reach}}}')
    monkeypatch.setenv('ROS_LOCALHOST_ONLY', '1')
    assert environment_of(f'{{open: true, discovery: {reach}}}').get('ROS_LOCALHOST_ONLY') == said


def fake_rclpy(monkeypatch: pytest.MonkeyPatch, installed: str) -> None:
    """Fake the installed rclpy version; '' means that it is not installed."""
    major = int(installed.partition('.')[0]) if installed else None
    monkeypatch.setattr(middleware, 'rclpy_major', lambda: major)


@pytest.mark.parametrize(
    ('installed', 'variables'),
    [
        ('9.1.2', {'FASTDDS_DEFAULT_PROFILES_FILE'}),
        ('10.0.0', {'FASTDDS_DEFAULT_PROFILES_FILE'}),
        ('7.1.6', {'FASTRTPS_DEFAULT_PROFILES_FILE'}),
        ('', {'FASTDDS_DEFAULT_PROFILES_FILE', 'FASTRTPS_DEFAULT_PROFILES_FILE'}),
    ],
)
def test_profile_is_set_only_in_variable_of_installed_fast_dds(
    monkeypatch: pytest.MonkeyPatch, installed: str, variables: set[str]
) -> None:
    fake_rclpy(monkeypatch, installed)
    spec = compose(read(SMALL + 'network: {transport: udp}\n'))[0]
    assert set(spec.files) == variables


@pytest.mark.parametrize(('interface', 'key'), [('wlan0', 'name'), ('10.0.0.5', 'address')])
def test_interface_setting_applies_to_both_middlewares(
    monkeypatch: pytest.MonkeyPatch, interface: str, key: str
) -> None:
    fake_rclpy(monkeypatch, '9.1.2')
    spec = compose(
        read(SMALL + f'network: {{open: true, discovery: subnet, interface: {interface}}}\n')
    )[0]
    uri = ElementTree.fromstring(spec.environment['CYCLONEDDS_URI'])
    entry, loopback = uri.findall('Domain/General/Interfaces/NetworkInterface')
    assert entry.attrib == {key: interface, 'presence_required': 'false'}
    assert loopback.attrib['address'] == '127.0.0.1'
    profile = ElementTree.fromstring(spec.files['FASTDDS_DEFAULT_PROFILES_FILE'].encode())
    allowed = [node for node in profile.iter() if node.tag.endswith('interfaceWhiteList')]
    assert [child.text for node in allowed for child in node] == [interface, '127.0.0.1']


def test_local_udp_is_restricted_to_loopback_by_profile(monkeypatch: pytest.MonkeyPatch) -> None:
    """LOCALHOST would make Fast DDS use shared memory, and listen on all interfaces."""
    fake_rclpy(monkeypatch, '9.1.2')
    spec = compose(read(SMALL + 'network: {transport: udp}\n'))[0]
    assert spec.environment['ROS_AUTOMATIC_DISCOVERY_RANGE'] == 'SYSTEM_DEFAULT'
    assert 'FASTDDS_BUILTIN_TRANSPORTS' not in spec.environment
    assert '127.0.0.1' in spec.environment['CYCLONEDDS_URI']
    profile = ElementTree.fromstring(spec.files['FASTDDS_DEFAULT_PROFILES_FILE'].encode())
    values = {node.tag.rpartition('}')[2]: node.text for node in profile.iter()}
    assert values['address'] == '127.0.0.1'
    assert values['type'] == 'UDPv4'
    assert values['useBuiltinTransports'] == 'false'
    assert 'SHM' not in spec.files['FASTDDS_DEFAULT_PROFILES_FILE']


IGNORED = 'fastdds.ignore_local_endpoints'
PROPAGATED = 'fastdds.type_propagation'


def properties(spec: NodeSpec) -> dict[str | None, str | None]:
    """Return the Fast DDS properties in the profile of a node."""
    profile = ElementTree.fromstring(spec.files['FASTDDS_DEFAULT_PROFILES_FILE'].encode())
    texts = {
        key: [node.text for node in profile.iter() if node.tag.rpartition('}')[2] == key]
        for key in ('name', 'value')
    }
    return dict(zip(texts['name'], texts['value'], strict=True))


def without_a_profile_of_the_users(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in (*middleware.FASTDDS_PROFILES, 'FASTDDS_BUILTIN_TRANSPORTS', 'CYCLONEDDS_URI'):
        monkeypatch.delenv(name, raising=False)


@pytest.mark.parametrize(
    'network', ['{}', '{transport: udp}', '{open: true, discovery: subnet, interface: wlan0}']
)
def test_consensus_node_ignores_local_endpoints(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, network: str
) -> None:
    without_a_profile_of_the_users(monkeypatch)
    fake_rclpy(monkeypatch, '9.1.2')
    (tmp_path / 'm.onnx').touch()
    content = (
        SMALL.replace('[a, b]', '[a]')
        + f'network: {network}\ninference: [{{subject: sign, model: m.onnx}}]\n'
    )
    consensus, inference = compose(read(content, tmp_path))
    assert properties(consensus) == {PROPAGATED: 'disabled', IGNORED: 'true'}
    assert properties(inference) == {PROPAGATED: 'disabled'}


@pytest.mark.parametrize(
    ('network', 'shell', 'spared'),
    [
        ('{}', {}, True),
        ('{}', {'ROS_STATIC_PEERS': '10.0.0.2'}, True),
        ('{open: true, discovery: subnet}', {}, True),
        ('{open: true, discovery: subnet, static_peers: [10.0.0.2]}', {}, True),
        ('{transport: shared_memory}', {}, False),
        ('{open: true, discovery: subnet, transport: shared_memory}', {}, False),
        # A profile cannot express these settings.
        ('{open: true, static_peers: [10.0.0.2]}', {}, False),
        ('{}', {'RMW_IMPLEMENTATION': 'rmw_connextdds'}, False),
    ],
)
def test_only_image_subscribing_nodes_use_shared_memory(
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    network: str,
    shell: dict[str, str],
    spared: bool,
) -> None:
    without_a_profile_of_the_users(monkeypatch)
    fake_rclpy(monkeypatch, '9.1.2')
    monkeypatch.delenv('RMW_IMPLEMENTATION', raising=False)
    for name, text in shell.items():
        monkeypatch.setenv(name, text)
    (tmp_path / 'm.onnx').touch()
    content = SMALL.replace('[a, b]', '[a]') + (
        f'network: {network}\ninference: [{{subject: sign, model: m.onnx}}]\n'
        'velocity_gate: {enabled: true}\n'
    )
    shares = {
        spec.executable: spec.environment['ROS_AUTOMATIC_DISCOVERY_RANGE'] == 'LOCALHOST'
        or 'SHM' in spec.files['FASTDDS_DEFAULT_PROFILES_FILE']
        for spec in compose(read(content, tmp_path))
    }
    assert shares == {
        'inference_node': True,
        'consensus_node': not spared,
        'velocity_gate': not spared,
    }


def test_consensus_node_with_missions_keeps_local_endpoints(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    without_a_profile_of_the_users(monkeypatch)
    fake_rclpy(monkeypatch, '9.1.2')
    spec = compose(read(SMALL + 'consensus: {missions: [my_missions]}\n', tmp_path))[0]
    assert properties(spec) == {PROPAGATED: 'disabled'}


@pytest.mark.parametrize('by', ['variable', 'working directory'])
def test_user_fast_dds_profile_is_kept_on_a_network(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, by: str
) -> None:
    without_a_profile_of_the_users(monkeypatch)
    fake_rclpy(monkeypatch, '9.1.2')
    monkeypatch.chdir(tmp_path)
    content = SMALL + 'network: {discovery: subnet, open: true}\n'
    assert compose(read(content))[0].files
    if by == 'variable':
        monkeypatch.setenv('FASTDDS_DEFAULT_PROFILES_FILE', '/etc/dds.xml')
    else:
        (tmp_path / 'DEFAULT_FASTDDS_PROFILES.xml').touch()
    assert compose(read(content))[0].files == {}


def test_profile_raises_initial_peers_range_for_static_peers(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """Fast DDS probes only 4 participants by default, too few for a robot with drivers."""
    without_a_profile_of_the_users(monkeypatch)
    fake_rclpy(monkeypatch, '9.1.2')
    monkeypatch.chdir(tmp_path)
    network = read(
        SMALL + 'network: {open: true, discovery: subnet, static_peers: [10.0.0.2]}\n'
    ).network
    (profile,) = middleware.files(network).values()
    assert '<maxInitialPeersRange>32</maxInitialPeersRange>' in profile
    assert middleware.PEERS_PROFILE.read_text() == profile


def test_local_cyclone_needs_no_profile() -> None:
    spec = compose(read(SMALL + 'network: {transport: udp, middleware: rmw_cyclonedds_cpp}\n'))[0]
    assert spec.environment['ROS_AUTOMATIC_DISCOVERY_RANGE'] == 'LOCALHOST'
    assert spec.files == {}


@pytest.mark.parametrize(
    ('network', 'sends'),
    [
        ('{open: true, discovery: subnet}', ['UDPv4']),
        ('{open: true, discovery: subnet, transport: shared_memory}', ['UDPv4', 'SHM']),
        ('{open: true, discovery: system_default, transport: udp}', ['UDPv4']),
        ('{open: true, discovery: subnet, interface: wlan0, transport: udp}', ['UDPv4']),
    ],
)
def test_dds_sends_do_not_block_on_unreachable_peer(
    monkeypatch: pytest.MonkeyPatch, network: str, sends: list[str]
) -> None:
    """DDS must not block in `sendmsg` while the kernel queues datagrams for a silent peer."""
    without_a_profile_of_the_users(monkeypatch)
    fake_rclpy(monkeypatch, '9.1.2')
    spec = compose(read(SMALL + f'network: {network}\n'))[0]
    profile = ElementTree.fromstring(spec.files['FASTDDS_DEFAULT_PROFILES_FILE'].encode())
    values: dict[str, list[str]] = {}
    for node in profile.iter():
        values.setdefault(node.tag.rpartition('}')[2], []).append(node.text or '')
    assert values['type'] == sends
    assert values['sendBufferSize'] == [str(middleware.SEND_BUFFER_BYTES)]
    assert values['non_blocking_send'] == ['true']
    assert values['useBuiltinTransports'] == ['false']
    uri = ElementTree.fromstring(spec.environment['CYCLONEDDS_URI'])
    (buffer,) = uri.findall('Domain/Internal/SocketSendBufferSize')
    assert buffer.attrib == {'max': f'{middleware.SEND_BUFFER_BYTES} B'}


@pytest.mark.parametrize(
    ('network', 'robots', 'said', 'cyclone'),
    [
        ('{open: true, discovery: subnet}', 2, ('1', '0'), ['1.0 s']),
        ('{open: true, discovery: subnet}', 10, ('1', '0'), ['1.0 s']),
        ('{open: true, discovery: subnet}', 15, ('2', '250000000'), ['1.5 s']),
        ('{open: true, discovery: subnet}', 20, ('2', '0'), ['2.0 s']),
        ('{open: true, discovery: subnet, static_peers: [10.0.0.2]}', 100, ('4', '0'), ['3.0 s']),
        ('{open: true, discovery: subnet}', 100, ('3', '0'), ['3.0 s']),
        # On a single host, Cyclone DDS needs no interval, because it replies to newcomers.
        ('{}', 2, ('0', '300000000'), []),
        ('{transport: udp}', 15, ('1', '500000000'), []),
        # Each peer costs as much as 32 robots.
        ('{open: true, static_peers: [10.0.0.2]}', 2, ('3', '0'), ['3.0 s']),
    ],
)
def test_discovery_announcement_period_grows_with_swarm_size(
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    network: str,
    robots: int,
    said: tuple[str, str],
    cyclone: list[str],
) -> None:
    without_a_profile_of_the_users(monkeypatch)
    fake_rclpy(monkeypatch, '9.1.2')
    (tmp_path / 'm.onnx').touch()
    content = (
        SMALL.replace('[a, b]', str(robots))
        + f'network: {network}\ninference: [{{subject: sign, model: m.onnx}}]\n'
    )
    consensus, inference = compose(read(content, tmp_path))[:2]
    profile = ElementTree.fromstring(consensus.files['FASTDDS_DEFAULT_PROFILES_FILE'].encode())
    (period,) = (n for n in profile.iter() if n.tag.endswith('leaseAnnouncement'))
    assert tuple(node.text for node in period) == said
    multicast = [n.text for n in profile.iter() if n.tag.endswith('avoid_builtin_multicast')]
    assert multicast == (
        ['false'] if network == '{open: true, discovery: subnet}' and robots > 16 else []
    )
    uri = ElementTree.fromstring(consensus.environment['CYCLONEDDS_URI'])
    assert [node.text for node in uri.findall('Domain/Discovery/SPDPInterval')] == cyclone
    # Nodes that do not communicate with other robots keep the default announcement period.
    assert 'leaseAnnouncement' not in ''.join(inference.files.values())
    assert 'SPDPInterval' not in inference.environment['CYCLONEDDS_URI']


def test_user_transport_settings_take_precedence(monkeypatch: pytest.MonkeyPatch) -> None:
    without_a_profile_of_the_users(monkeypatch)
    fake_rclpy(monkeypatch, '9.1.2')
    monkeypatch.setenv('FASTDDS_BUILTIN_TRANSPORTS', 'LARGE_DATA')
    users = '<CycloneDDS><Domain><Tracing/></Domain></CycloneDDS>'
    monkeypatch.setenv('CYCLONEDDS_URI', users)
    spec = compose(read(SMALL + 'network: {open: true, discovery: subnet}\n'))[0]
    assert 'transport_descriptor' not in ''.join(spec.files.values())
    # The last of several documents takes precedence.
    assert spec.environment['CYCLONEDDS_URI'].endswith(f'</CycloneDDS>,{users}')


def warnings(network: str, *, nodes: int = 1, robots: int = 2, sysctl: Path) -> list[str]:
    swarm = read(SMALL + f'network: {network}\n')
    return [str(each) for each in start_findings(swarm, nodes, robots, kernel_limits(sysctl))]


@pytest.mark.parametrize(
    ('network', 'nodes', 'warned'),
    [
        ('{}', 119, False),
        ('{}', 120, True),
        ('{domain_id: 232}', 63, True),
        ('{static_peers: [10.0.0.2], open: true}', 31, False),
        ('{static_peers: [10.0.0.2], open: true}', 32, True),
        ('{discovery: subnet}', 100, False),
        ('{middleware: rmw_cyclonedds_cpp}', 100, False),
    ],
)
def test_too_many_localhost_nodes_cause_warning(
    tmp_path: Path, network: str, nodes: int, warned: bool
) -> None:
    said = ''.join(warnings(network, nodes=nodes, sysctl=tmp_path))
    assert ('nodes on this machine' in said) is warned


@pytest.mark.parametrize(
    ('network', 'robots', 'granted', 'wanted'),
    [
        ('{}', 100, 212_992, 0),
        ('{discovery: "off"}', 100, 212_992, 0),
        ('{static_peers: [10.0.0.2]}', 6, 212_992, 532_480),
        ('{discovery: subnet}', 3, 212_992, 0),
        ('{discovery: subnet}', 4, 212_992, 319_488),
        ('{discovery: subnet, middleware: rmw_cyclonedds_cpp}', 4, 212_992, 319_488),
        ('{discovery: subnet}', 100, 10_543_104, 0),
        ('{discovery: subnet}', 1_000, 16 << 20, 0),
    ],
)
def test_small_kernel_send_buffer_causes_warning(
    tmp_path: Path, network: str, robots: int, granted: int, wanted: int
) -> None:
    # In a container, the sysctl values may be unavailable.
    assert warnings(network, robots=robots, sysctl=tmp_path) == []
    for name, value in (
        ('core/wmem_max', granted),
        ('core/rmem_max', 4 << 20),
        ('ipv4/neigh/default/unres_qlen_bytes', 212_992),
    ):
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f'{value}\n')
    found = warnings(network, robots=robots, sysctl=tmp_path)
    assert len(found) == bool(wanted)
    assert f'net.core.wmem_max={wanted}`' in ''.join(found) or not wanted


@pytest.mark.parametrize(
    ('network', 'shell', 'wanted'),
    [
        ('{}', {}, ''),
        ('{}', {'RMW_IMPLEMENTATION': 'rmw_cyclonedds_cpp'}, ''),
        ('{middleware: rmw_fastrtps_cpp}', {}, ''),
        ('{middleware: rmw_fastrtps_cpp}', {'RMW_IMPLEMENTATION': 'rmw_fastrtps_dynamic_cpp'}, ''),
        ('{middleware: rmw_cyclonedds_cpp}', {'RMW_IMPLEMENTATION': 'rmw_cyclonedds_cpp'}, ''),
        ('{middleware: rmw_cyclonedds_cpp}', {}, 'rmw_cyclonedds_cpp'),
        (
            '{middleware: rmw_fastrtps_cpp}',
            {'RMW_IMPLEMENTATION': 'rmw_cyclonedds_cpp'},
            'rmw_fastrtps_cpp',
        ),
    ],
)
def test_rmw_mismatch_between_shell_and_robots_causes_warning(
    network: str, shell: dict[str, str], wanted: str
) -> None:
    findings = check_findings(read(SMALL + f'network: {network}\n'), (), shell)
    # Cyclone DDS also gets the finding on loopback, which has its own tests.
    said = ''.join(str(each) for each in findings if 'CYCLONEDDS_URI' not in str(each))
    assert said.rpartition('export RMW_IMPLEMENTATION=')[2] == (f'{wanted}`' if wanted else '')


def test_system_default_discovery_defers_to_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    without_a_profile_of_the_users(monkeypatch)
    environment = environment_of('{open: true, discovery: system_default}')
    assert environment.pop('ROS_AUTOMATIC_DISCOVERY_RANGE') == 'SYSTEM_DEFAULT'
    assert environment.keys() == {'CYCLONEDDS_URI'}


OPEN = SMALL + 'consensus: {membership: open, weight: 2}\n'


def test_guest_is_composed_from_settings_for_all_robots() -> None:
    swarm = parse_swarm(OPEN, Path('/somewhere/swarm.yaml'), robots=[], guests=['scout'])
    (spec,) = (spec for spec in compose(swarm) if spec.robot == 'scout')
    assert (spec.namespace, spec.parameters['robot']) == ('/scout', 'scout')
    assert (spec.parameters['membership'], spec.parameters['weight']) == ('open', 2.0)
    # The guest is not in any `robots` list, including its own.
    assert all(spec.parameters['robots'] == ['a', 'b'] for spec in compose(swarm))
    assert all(len(spec.parameters['weights']) == 2 for spec in compose(swarm))  # type: ignore[arg-type]
    assert [spec.robot for spec in compose(swarm, 'scout')] == ['scout']


@pytest.mark.parametrize(
    ('content', 'guest', 'message'),
    [
        (SMALL, 'scout', 'consensus.membership must be "open" for guests to join'),
        (OPEN, 'a', '"a" is a robot of the swarm, not a guest'),
        (OPEN, 'no name', 'guest'),
    ],
)
def test_invalid_guests_are_rejected(content: str, guest: str, message: str) -> None:
    with pytest.raises(SwarmFileError, match=message):
        parse_swarm(content, Path('/somewhere/swarm.yaml'), guests=[guest])


def test_view_node_is_global_and_uses_network_settings_of_robots(tmp_path: Path) -> None:
    swarm = read(SMALL + 'network: {domain_id: 7}\n')
    spec = compose_view(swarm, use_sim_time=True)
    assert (spec.robot, spec.full_name) == ('', '/view_node')
    assert dict(spec.parameters) == {'use_sim_time': True, 'swarm': 'team'}
    assert spec.environment == middleware.environment(swarm.network)
    (command,) = node_commands([spec], tmp_path)
    assert command.label == 'view_node'
    assert command.arguments[1:3] == ('-m', 'swarm_consensus.views.live.view_node')
    assert (tmp_path / 'view_node.yaml').exists()
