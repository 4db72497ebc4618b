"""All parameters of consensus_node: those of the core, and those that the manifests name."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from swarm_consensus.core.base.parameter import Parameter, Value
from swarm_consensus.core.decide.policy.settings import (
    dependent_defaults,
    subject_keys,
    subject_parameter_name,
)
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
    """
    Yield the parameters of each subject, and of the other entries that the values name.

    The defaults of a subject suit those of its keys that are among the values.
    """
    defaults = _dependent_defaults(values)
    for each in ConsensusSettings.entry_parameters(values):
        yield replace(each, default=defaults[each.name]) if each.name in defaults else each
    for group in feature_groups().values():
        yield from group.entry_parameters(values)


def final_subjects(values: Mapping[str, Any]) -> set[str]:
    """Return the subjects that the features of a robot decide only once, by default."""
    return {name for group in feature_groups().values() for name in group.final_subjects(values)}


def _dependent_defaults(values: Mapping[str, Any]) -> dict[str, Value]:
    final = final_subjects(values)
    defaults = {}
    for subject in values.get('subjects', ()):
        given = subject_keys(values, subject_parameter_name(subject, ''))
        for key, default in dependent_defaults(given, is_final=subject in final).items():
            defaults[subject_parameter_name(subject, key)] = default
    return defaults


def with_defaults(given: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values of all parameters, as the node has them after it has declared them."""
    declared = (*CONSENSUS_PARAMETERS, *named_parameters(given))
    return {each.name: each.default for each in declared} | dict(given)
