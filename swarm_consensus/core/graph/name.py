"""Types that describe ROS graph names; `topics.py` and `services.py` declare the names."""

from __future__ import annotations

from enum import Enum

from swarm_consensus.core.base.values import value


class NameKind(Enum):
    """Kind of interface that a name refers to."""

    TOPIC = 'topic'
    SERVICE = 'service'
    ACTION = 'action'


class End(Enum):
    """A node's endpoint type at a name; the value is its `qos_overrides` term, if any."""

    PUBLISHER = 'publisher'
    SUBSCRIPTION = 'subscription'
    SERVER = ''
    CLIENT = 'client'


@value
class Name:
    """
    A name in the ROS graph.

    :param key: key under `topics` in swarm.yaml.
    :param name: the name in the node: relative to the robot's namespace, absolute, or `~/` and
        relative to the node.
    :param ends: the endpoint type that each executable has at this name.
    :param overridable: whether its QoS can be set.
    :param shared: whether all robots use the same name to communicate.
    """

    key: str
    name: str
    kind: NameKind
    type: str
    ends: tuple[tuple[str, End], ...]
    description: str
    overridable: bool = False
    shared: bool = False
