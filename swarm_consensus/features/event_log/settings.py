"""The settings of a stream, each declared once, as node parameters `stream.<name>.<key>`."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from swarm_consensus.core.settings.parameter import Parameter, Value

STREAM_PARAMETERS: tuple[Parameter, ...] = (
    Parameter(
        'topic',
        '',
        'ROS topic whose messages are captured into the stream, relative to the namespace of the '
        'robot. Empty: only what programs write.',
    ),
    Parameter(
        'bytes_max',
        67_108_864,
        'Size of the stream on the disk. Beyond it, the oldest records go.',
        'bytes',
        minimum=1_000_000,
        maximum=1_000_000_000_000,
    ),
    Parameter(
        'age_max',
        0.0,
        'Older records go. 0: none goes for its age.',
        's',
        minimum=0.0,
        maximum=3_153_600_000.0,
    ),
    Parameter(
        'record_bytes_max',
        1_048_576,
        'Largest record. Larger ones are refused.',
        'bytes',
        minimum=1,
        maximum=16_777_216,
    ),
    Parameter('compacted', False, 'Keep only the newest record of each key.'),
    Parameter(
        'copies',
        1,
        'How many robots hold the stream: the one that writes it, and others that keep it in case '
        'that one is lost.',
        minimum=1,
        maximum=9,
    ),
    Parameter(
        'acks',
        1,
        'An append is answered when so many robots have the records on their disks, up to '
        '`copies`. 0: at once, before any has.',
        minimum=0,
        maximum=9,
    ),
    Parameter(
        'play',
        '',
        'ROS topic on which the messages of the stream are published, from the oldest on, while '
        'somebody subscribes. Empty: none.',
    ),
    Parameter(
        'play_speed',
        1.0,
        'Pace of `play`, times that of the original.',
        minimum=0.01,
        maximum=1_000_000.0,
    ),
)

# Built-in streams of every robot, and the topic that each captures. The node writes those without a
# topic directly.
EVENT_STREAMS: Mapping[str, str] = {
    'decisions': 'decision',
    'tasks': 'task_events',
    'missions': 'mission_events',
    'members': 'member_events',
    'evidence': '',
    'mission_steps': '',
    'objects': '',
}
EVENT_STREAM_BYTES_MAX = 16 << 20


def stream_parameter_name(stream: str, key: str) -> str:
    """Return the consensus_node parameter name of a stream setting."""
    return f'stream.{stream}.{key}'


def stream_settings(
    streams: Iterable[str], values: Mapping[str, Value]
) -> dict[str, dict[str, Value]]:
    """
    Return the settings of all streams of a robot, by stream and key.

    :param streams: names of the streams in swarm.yaml.
    :param values: parameters of the node.
    """
    defaults = {parameter.name: parameter.default for parameter in STREAM_PARAMETERS}
    found: dict[str, dict[str, Value]] = {}
    if values['event_streams']:
        for name, topic in EVENT_STREAMS.items():
            found[name] = defaults | {'topic': topic, 'bytes_max': EVENT_STREAM_BYTES_MAX}
    for name in streams:
        own = {key: values[stream_parameter_name(name, key)] for key in defaults}
        if name in found:
            own['topic'] = own['topic'] or found[name]['topic']
        found[name] = own
    return found
