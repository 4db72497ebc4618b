"""Validates and resolves topic names as rcl does, on machines that have no ROS."""

from __future__ import annotations

from functools import partial
import re

from swarm_consensus.core.base.node_spec import NodeSpec

# rcl also accepts `~` with a single character after it.
_PRIVATE = re.compile(r'^~(?=/|.?$)')
_FULL_NAME = re.compile(r'(/[A-Za-z_][A-Za-z0-9_]*)+')


def validate_topic(parameter: str, topic: str) -> None:
    """
    Check the name of a topic, service or action. An empty name means that none is set.

    :raises ValueError: ROS refuses the name.
    """
    if topic and not _FULL_NAME.fullmatch(_expand(topic, '/robot', 'node')):
        raise ValueError(
            f'{parameter}: Invalid topic name {topic!r}; use words of letters, digits and `_`, '
            'none beginning with a digit, joined by `/`'
        )


def resolve_topic(node: NodeSpec, topic: str) -> str:
    """Return the full name of a valid topic at a node, after remapping."""
    expand = partial(_expand, namespace=node.namespace, node=node.name)
    full = expand(topic)
    return next((expand(new) for old, new in node.remappings if expand(old) == full), full)


def _expand(topic: str, namespace: str, node: str) -> str:
    name = _PRIVATE.sub('{ns}/{node}', topic).replace('{node}', node)
    name = name.replace('{ns}', namespace).replace('{namespace}', namespace)
    return name if name.startswith('/') else f'{namespace}/{name}'
