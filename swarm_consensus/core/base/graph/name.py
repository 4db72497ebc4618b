"""Declaration of a topic, service or action that swarm.yaml can rename."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from functools import partial

from swarm_consensus.core.base.graph.access import Offer

CONSENSUS_NODE = 'consensus_node'

# A node's endpoints at a name. Those of topics are the terms of `qos_overrides`.
OUT = ('publisher',)
IN = ('subscription',)
BOTH = OUT + IN
SERVICE = ('service',)
# The rank of everything that needs no particular place in generated files.
LAST = 1000


class InterfaceKind(Enum):
    """Kind of interface that a name refers to."""

    TOPIC = 'topic'
    SERVICE = 'service'
    ACTION = 'action'


@dataclass(frozen=True)
class ChannelValues:
    """
    Request and response classes of a channel service (docs/wire.md, "The local channel").

    :param request: a value class, or a union of them. Its bounds and its method `validate` must
        reject every request that the client or the service would refuse.
    :param module: the module that has both classes, relative to the feature.
    :param idempotent: whether a duplicate request has no effect and gets the same response.
    :param large: whether a request may have up to 80 MiB instead of 4 MiB.
    """

    request: str
    response: str
    module: str = 'messages'
    idempotent: bool = False
    large: bool = False


@dataclass(frozen=True)
class Name:
    """
    A name in the ROS graph; create it with `topic`, `service` or `action`.

    :param key: key under `topics` in swarm.yaml.
    :param ends: the endpoints of consensus_node. Each other `Executable` lists its own.
    :param name: the name in the node: relative to the robot's namespace, absolute, or `~/` and
        relative to the node.
    :param overridable: whether its QoS can be set.
    :param shared: whether all robots use the same name to communicate.
    :param rank: position among the names of its kind in the default swarm.yaml.
    :param stations: how stations may use it, or `LOCAL`. Without it, the name is not offered.
    :param channel: the values of a service that the local channel also carries.
    """

    kind: InterfaceKind
    key: str
    type: str
    description: str
    ends: tuple[str, ...]
    name: str
    overridable: bool
    shared: bool
    rank: int
    stations: Offer | None
    channel: ChannelValues | None


def _declare_name(
    kind: InterfaceKind,
    directory: str,
    key: str,
    type_name: str,
    description: str,
    ends: tuple[str, ...] | None = None,
    *,
    name: str = '',
    overridable: bool = True,
    shared: bool = False,
    rank: int = LAST,
    stations: Offer | None = None,
    channel: ChannelValues | None = None,
) -> Name:
    """By default the type is one of this package, and consensus_node serves what is no topic."""
    is_topic = kind is InterfaceKind.TOPIC
    if '/' not in type_name:
        type_name = f'swarm_consensus/{directory}/{type_name}'
    if ends is None:
        ends = () if is_topic else SERVICE
    overridable &= is_topic
    return Name(
        kind=kind,
        key=key,
        type=type_name,
        description=description,
        ends=ends,
        name=name or key,
        overridable=overridable,
        shared=shared,
        rank=rank,
        stations=stations,
        channel=channel,
    )


topic = partial(_declare_name, InterfaceKind.TOPIC, 'msg')
service = partial(_declare_name, InterfaceKind.SERVICE, 'srv')
action = partial(_declare_name, InterfaceKind.ACTION, 'action')
