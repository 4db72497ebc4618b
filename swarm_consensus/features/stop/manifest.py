"""Manifest of the fleet stop."""

from swarm_consensus.core.base.graph.access import (
    LOCAL,
    READ_STATUS,
    STOP,
    Right,
    Use,
    newest,
    offer,
)
from swarm_consensus.core.base.graph.name import IN, OUT, ChannelValues, service, topic
from swarm_consensus.core.manifest import (
    ClientAttribute,
    Executable,
    LogCommandKind,
    Manifest,
    MessageKind,
    NodeSettings,
    Part,
    RecordKind,
    RuntimePart,
    Verb,
)
from swarm_consensus.core.radio.wire.frame import TrafficClass

VELOCITY_GATE = 'velocity_gate'
RULE_TOPICS = 'rule_topics'

_RELEASE = Right('release_stop', Use.CHANGE, 'Release a stop.')
_ALONE = Right('release_alone', Use.CHANGE, 'Release one robot that hears no majority.')
# A `false` prevents the timeout of a button and replaces its state, so not every role may send it.
_UNPRESSED = Right('publish_button', Use.CHANGE, 'Report that a stop button is not pressed.')
_BUTTON = (STOP.when(lambda button: button.data), _UNPRESSED.when(lambda button: not button.data))

MANIFEST = Manifest(
    name='stop',
    consensus_settings=NodeSettings('settings:StopSettings', rank=5, before='record'),
    runtime=(
        RuntimePart(
            'runtime.feature:StopFeature',
            order=10,
            requests=('messages:ReleaseRequest',),
            requests_at_boot=(
                'messages:StopRequest',
                'messages:GateUpdate',
                'messages:ButtonUpdate',
            ),
            receives=True,
            # Every robot passes on stops, and no import may delay one.
            needed=lambda core: True,
        ),
    ),
    messages=(
        MessageKind(80, 'protocol.messages:StopNews', TrafficClass.ELECTION),
        MessageKind(81, 'protocol.messages:HoldNews', TrafficClass.ELECTION),
        MessageKind(83, 'protocol.messages:MotionsWanted', TrafficClass.ELECTION),
        MessageKind(87, 'protocol.messages:GatheredMotions', TrafficClass.ELECTION),
    ),
    commands=(LogCommandKind(16, 'protocol.releases:StopReleases', format=7),),
    records=(RecordKind('stops', 1, 'runtime.records:KeptStops'),),
    verbs=(Verb('stop', 'cli.stop'),),
    client=ClientAttribute(
        'fleet',
        'client:Fleet',
        'client:AsyncioFleet',
        title='Stops',
        exports=('client:FleetMotion,ReleasedStops', 'protocol.messages:Motion,RobotMotion'),
    ),
    part=Part('node.services:StopServices'),
    schema='checks:SCHEMA',
    executables=(
        Executable(
            VELOCITY_GATE,
            'node.velocity_gate',
            validator='settings:validate_gate',
            publishes=('gate_state', 'gate_hold', 'cmd_vel'),
            subscribes=(
                'stop_state',
                'cmd_vel_in',
                'cmd_vel_in_aux',
                'odom',
                'hold_motion',
                'held_path',
                'route_pose',
                'answers',
                'tf',
                'tf_static',
            ),
        ),
        Executable(
            RULE_TOPICS,
            'node.rule_topics',
            validator='settings:validate_rule_topics',
            subscribes=('answers',),
        ),
    ),
    names=(
        topic(
            'stop_button',
            'std_msgs/msg/Bool',
            'True stops all robots.',
            IN,
            rank=13,
            stations=offer(publish=_BUTTON, latched=True, urgent=True),
        ),
        topic(
            'stop_state',
            'StopState',
            'Whether this robot may move.',
            OUT,
            rank=14,
            stations=newest(READ_STATUS, latched=True, urgent=True),
        ),
        topic(
            'gate_state', 'GateState', 'Whether this robot is at rest.', IN, rank=15, stations=LOCAL
        ),
        topic(
            'gate_hold',
            'std_msgs/msg/String',
            'Why velocity_gate holds this robot by its own decision.',
            IN,
            rank=16,
            stations=LOCAL,
        ),
        topic(
            'cmd_vel',
            'geometry_msgs/msg/TwistStamped',
            'Velocities for the base, from velocity_gate.',
            rank=17,
            stations=LOCAL,
        ),
        topic(
            'cmd_vel_in',
            'geometry_msgs/msg/TwistStamped',
            'Velocities of the controller, to velocity_gate.',
            overridable=False,
            rank=18,
            stations=LOCAL,
        ),
        topic(
            'cmd_vel_in_aux',
            'geometry_msgs/msg/TwistStamped',
            'A second input of velocity_gate, for a joystick with the other type of Twist.',
            overridable=False,
            rank=18,
            stations=LOCAL,
        ),
        topic(
            'hold_motion',
            'std_msgs/msg/String',
            'Why velocity_gate must hold this robot; empty to release it.',
            overridable=False,
            rank=18,
            stations=LOCAL,
        ),
        service(
            'stop',
            'Stop',
            'Stop all robots.',
            rank=5,
            stations=offer(
                STOP.when(lambda r: r.stop), READ_STATUS.when(lambda r: not r.stop), urgent=True
            ),
            channel=ChannelValues('StopRequest', 'StopResponse'),
        ),
        service(
            'release_stop',
            'ReleaseStop',
            'End a stop.',
            rank=6,
            stations=offer(
                _RELEASE.when(lambda r: not r.alone), _ALONE.when(lambda r: r.alone), urgent=True
            ),
            channel=ChannelValues('ReleaseRequest', 'ReleaseResponse'),
        ),
    ),
)
