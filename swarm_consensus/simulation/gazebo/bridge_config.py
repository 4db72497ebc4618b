"""The bridge's configuration, in the format of ros_gz_bridge, which gazebo_bridge reads too."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import yaml

Entry = dict[str, Any]

NAMESPACE = '{namespace}'
# Gazebo publishes its clock at every physics step. gazebo_node passes it on at `clock_rate`.
RAW_CLOCK = '/gazebo/clock'
# gazebo_node switches off the drive of a robot with an empty battery.
MOTOR_POWER = 'motor_power'
GZ_TO_ROS, ROS_TO_GZ, BIDIRECTIONAL = DIRECTIONS = ('GZ_TO_ROS', 'ROS_TO_GZ', 'BIDIRECTIONAL')
_TOPICS = ('ros_topic_name', 'gz_topic_name')


def from_gazebo(topic: str, ros_type: str, gz_type: str) -> Entry:
    """Return the entry for a topic that has the same name on both sides."""
    types = {'ros_type_name': ros_type, 'gz_type_name': gz_type}
    return {**dict.fromkeys(_TOPICS, topic), **types, 'direction': GZ_TO_ROS}


def motor_power(robot: str, namespace: str) -> Entry:
    """Return the entry for the topic that enables a robot's DiffDrive."""
    entry = from_gazebo(f'{namespace}/{MOTOR_POWER}', 'std_msgs/msg/Bool', 'gz.msgs.Boolean')
    return entry | {'gz_topic_name': f'/model/{robot}/enable', 'direction': ROS_TO_GZ}


def expand(template: str, namespaces: Sequence[str], renamed: Mapping[str, str]) -> list[Entry]:
    """
    Return the entries of a configuration; one with `{namespace}` is repeated for each robot.

    Unchecked keys are passed to the bridge unchanged, since they depend on its version.

    :param renamed: new names of ROS topics.
    :raises ValueError: the configuration is invalid.
    """
    try:
        entries = yaml.safe_load(template)
    except yaml.YAMLError as error:
        raise ValueError(f'the bridge configuration is not valid YAML: {error}') from None
    if not isinstance(entries, list):
        raise ValueError('the bridge configuration must be a list of entries')
    found = []
    for number, given in enumerate(entries, start=1):
        entry = _normalized(given, f'entry {number} of the bridge')
        for namespace in namespaces if NAMESPACE in str(entry) else ('',):
            filled = {
                key: value.replace(NAMESPACE, namespace) if isinstance(value, str) else value
                for key, value in entry.items()
            }
            if 'ros_topic_name' in filled:
                name = '/' + filled['ros_topic_name'].lstrip('/')
                filled['ros_topic_name'] = (
                    RAW_CLOCK if name == '/clock' else renamed.get(name, name)
                )
            found.append(filled)
    return found


def _normalized(entry: object, where: str) -> Entry:
    """Return an entry with both topic names and a direction."""
    if not isinstance(entry, dict):
        raise ValueError(f'{where} must be a mapping')
    if 'service_name' in entry:
        return entry
    names = [entry[key] for key in ('topic_name', *_TOPICS) if key in entry]
    texts = [*(names or [None]), entry.get('ros_type_name'), entry.get('gz_type_name')]
    if not all(isinstance(text, str) and text for text in texts):
        raise ValueError(f'{where} needs a topic name, ros_type_name and gz_type_name, as strings')
    if 'topic_name' in entry and len(names) > 1:
        raise ValueError(f'{where}: topic_name excludes ros_topic_name and gz_topic_name')
    full = {**dict.fromkeys(_TOPICS, names[0]), 'direction': BIDIRECTIONAL, **entry}
    if full['direction'] not in DIRECTIONS:
        choices = ', '.join(DIRECTIONS)
        raise ValueError(f'{where}: direction is {full["direction"]!r}, must be one of {choices}')
    full.pop('topic_name', None)
    return full
