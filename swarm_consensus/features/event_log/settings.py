"""The settings of the event log; those of a stream are the parameters `stream.<name>.<key>`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
import math
from typing import Annotated, Any, Self

from swarm_consensus.core.base.parameter import DERIVED, Option, Parameter, SettingsGroup
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.settings.consensus import FeatureSettings


class StreamSettings(SettingsGroup):
    """The settings of one stream."""

    topic: str = ''
    """ROS topic whose messages are captured into the stream, relative to the robot's namespace.
    Empty: only programs append records."""
    bytes_max: Annotated[int, Option(1_000_000, 1_000_000_000_000, 'bytes')] = 64 << 20
    """Maximum size of the stream on disk; the oldest records are deleted first. The default is
    16 MiB for the streams of `event_streams`, and 256 MiB for `work_record`."""
    age_max_ns: Annotated[int, Option(0.0, 3_153_600_000.0, 's')] = 0
    """Age after which a record is deleted. 0: no limit."""
    record_bytes_max: Annotated[int, Option(1, 16_777_216, 'bytes')] = 1 << 20
    """Maximum size of a record. Larger records are refused."""
    compacted: Annotated[bool, Option(compared=True)] = False
    """Keep only the newest record of each key."""
    copies: Annotated[int, Option(1, 9, compared=True)] = 1
    """How many robots store the stream: its writer, and replicas in case the writer is lost."""
    acks: Annotated[int, Option(0, 9)] = 1
    """How many robots must have the records on disk before an append is acknowledged, up to
    `copies`. 0: acknowledge immediately."""
    play: str = ''
    """ROS topic on which the stream's messages are published, oldest first, while it has a
    subscriber. Empty: none."""
    play_speed: Annotated[float, Option(0.01, 1_000_000.0)] = 1.0
    """Speed of `play`, relative to the original."""

    @property
    def segment_bytes(self) -> int:
        """Return the size at which a new file is started; retention deletes whole files."""
        return min(16 << 20, self.bytes_max // 8)


class EventLogSettings(FeatureSettings):
    """The streams of a robot."""

    streams: Annotated[tuple[str, ...], Option(entries=('stream', StreamSettings))] = ()
    """Names of the streams of the event log; `stream.<name>.<key>` sets the settings of each."""
    event_streams: bool = True
    """Record the robot's events in the streams `decisions`, `evidence`, `objects`, `tasks`,
    `missions`, `mission_steps`, `members`, `positions`, `stops` and `work_record`."""
    # Whether any stream is replicated to other robots.
    copies: Annotated[bool, DERIVED] = False

    @classmethod
    def entry_parameters(cls, values: Mapping[str, Any]) -> Iterator[Parameter]:
        """Yield the parameters of each stream; a built-in one has its own limit as the default."""
        limits = {
            stream_parameter_name(name, 'bytes_max'): stream.bytes_max
            for name, stream in _built_in_streams(values).items()
        }
        for each in super().entry_parameters(values):
            yield replace(each, default=limits.get(each.name, each.default))

    @classmethod
    def for_robot(
        cls, values: Mapping[str, Any], policies: tuple[Policy, ...], has_keys: bool
    ) -> Self:
        """Check that no stream needs more acknowledgements than it has copies."""
        copies = False
        for name in values.get('streams', ()):
            stream = StreamSettings.from_values(values, f'stream.{name}.')
            if stream.acks > stream.copies:
                raise ValueError(
                    f'stream.{name}.acks is {stream.acks}, and {stream.copies} robots hold the '
                    f'stream; raise stream.{name}.copies, or lower acks'
                )
            copies = copies or stream.copies > 1
        return cls.from_values(values, copies=copies)


STREAM_PARAMETERS = StreamSettings.parameters()

WORK_RECORD = 'work_record'
# Built-in streams of every robot, and the topic that each captures. The node writes those without a
# topic directly.
EVENT_STREAMS: Mapping[str, str] = {
    'decisions': 'decision',
    'tasks': 'task_events',
    'missions': 'mission_events',
    'members': 'member_events',
    **dict.fromkeys(('evidence', 'mission_steps', 'objects', 'positions', 'stops'), ''),
    WORK_RECORD: '',
}
EVENT_STREAM_BYTES_MAX = 16 << 20
# People ask about the work of last month; this holds about 100,000 transports.
WORK_RECORD_BYTES_MAX = 256 << 20
# The changes that stations make. Only the gateway writes it.
AUDIT = 'audit'


def is_audited(values: Mapping[str, Any]) -> bool:
    """Return whether a node with these parameters takes calls of stations, and keeps `AUDIT`."""
    return bool(values.get('network.link', 'shared') != 'shared')


def stream_parameter_name(stream: str, key: str) -> str:
    """Return the consensus_node parameter name of a stream setting."""
    return f'stream.{stream}.{key}'


def _built_in_streams(values: Mapping[str, Any]) -> dict[str, StreamSettings]:
    found = {
        name: StreamSettings(
            topic, WORK_RECORD_BYTES_MAX if name == WORK_RECORD else EVENT_STREAM_BYTES_MAX
        )
        for name, topic in EVENT_STREAMS.items()
        if values.get('event_streams', True)
    }
    if is_audited(values):
        found[AUDIT] = StreamSettings()
    return found


def stream_settings(values: Mapping[str, Any]) -> dict[str, StreamSettings]:
    """Return the settings of all streams of a robot, from the parameters of its node."""
    found = _built_in_streams(values)
    for name in values['streams']:
        own = StreamSettings.from_values(values, f'stream.{name}.')
        # Round up, because an age of 0 means no limit.
        age_ns = math.ceil(values[stream_parameter_name(name, 'age_max')] * 1e9)
        found[name] = replace(own, topic=own.topic or found.get(name, own).topic, age_max_ns=age_ns)
    return found
