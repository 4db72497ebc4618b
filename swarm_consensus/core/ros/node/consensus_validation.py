"""
Validates the parameters of consensus_node, for the node and for `swarm check`. Needs no ROS.

A rule that keeps the node from starting belongs here, or in the validator of a feature's part.
Errors are ValueError, with what to change.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.base.graph.topic_names import validate_topic
from swarm_consensus.core.log.raft_settings import raft_config
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.manifest import Manifest, Part, manifests
from swarm_consensus.core.radio.wire.errors import KeysError
from swarm_consensus.core.ros.node.consensus_settings import robot_from
from swarm_consensus.core.ros.node.recording import record_folder_from

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.keys import Keys


def enabled_parts(values: Mapping[str, Any]) -> Iterator[tuple[Manifest, Part]]:
    """Yield the features' parts that these parameters enable."""
    for manifest in manifests():
        part = manifest.part
        if part is None or not part.enabled_if(values):
            continue
        if not part.enabled_by or any(values[name] for name in part.enabled_by):
            yield manifest, part


def validate_consensus(
    values: Mapping[str, Any], resolve: Callable[[str], str]
) -> tuple[RuntimeConfig, Keys | None]:
    """
    Return the settings of the runtime, and the keys if the swarm has some.

    :param resolve: returns the full name of a topic.
    """
    record_folder_from(values)
    try:
        config, keys = robot_from(values)
    except KeysError as error:
        raise ValueError(str(error)) from None
    raft_config(config)
    validate_topic('radio', values['radio'])
    if values['network.link'] == 'zenoh':
        from swarm_consensus.core.radio.link.port import link_settings
        from swarm_consensus.core.radio.link.zenoh.checks import check_zenoh

        check_zenoh(link_settings(values, 'robot'))
    for manifest, part in enabled_parts(values):
        if part.validator:
            manifest.load(part.validator)(values, config, resolve)
    return config, keys
