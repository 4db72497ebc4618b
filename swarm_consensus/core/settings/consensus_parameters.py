"""All parameters of consensus_node: those of the core, and those that the manifests name."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.settings.consensus import ConsensusSettings, feature_groups
from swarm_consensus.core.settings.network_parameters import LINK_PARAMETERS


def _parameters() -> tuple[Parameter, ...]:
    found = list(ConsensusSettings.parameters())
    before = {m.name: m.consensus_settings.before for m in manifests() if m.consensus_settings}
    for feature, group in feature_groups().items():
        names = [parameter.name for parameter in found]
        place = names.index(before[feature]) if before[feature] else len(found)
        found[place:place] = group.parameters()
    return (*found, *LINK_PARAMETERS)


CONSENSUS_PARAMETERS = _parameters()


def named_parameters(values: Mapping[str, Any]) -> Iterator[Parameter]:
    """Yield the parameters of each subject, and of the other entries that the values name."""
    yield from ConsensusSettings.entry_parameters(values)
    for group in feature_groups().values():
        yield from group.entry_parameters(values)


def with_defaults(given: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values of all parameters, as the node has them after it has declared them."""
    declared = (*CONSENSUS_PARAMETERS, *named_parameters(given))
    return {each.name: each.default for each in declared} | dict(given)
