"""
Manifests: everything that the core knows about a feature.

A manifest imports only this module and other declarations. It names its classes and functions as
strings, so declaring a feature does not import it.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from importlib import import_module
from typing import Any

from swarm_consensus.features import FEATURES


@dataclass(frozen=True)
class Verb:
    """A verb of the command `swarm`; `swarm_consensus.cli` describes what its module defines."""

    name: str
    module: str


@dataclass(frozen=True)
class ClientAttribute:
    """
    The attribute `client.<name>` of both Python clients.

    :param methods: a subclass of `ClientMethods`, for `SwarmClient`.
    :param twin: its `Twin`, for `AsyncioSwarmClient`.
    """

    name: str
    methods: str
    twin: str


@dataclass(frozen=True)
class Part:
    """
    The feature's services, topics and actions in consensus_node.

    :param factory: takes a `PartContext` and returns a `NodePart`, or None if none is needed.
    :param enabled_by: the part is imported only if one of these parameters is set; () for always.
    :param validator: takes the parameter values, the `RuntimeConfig` and a function that resolves
        topic names; raises ValueError. `swarm check` calls it too, so it must not import ROS.
    :param taps: whether the part taps the topics of other parts, and so is created before them.
    :param replay: takes a recording's settings and returns the `RobotRuntime` arguments that the
        part supplied when it was recorded.
    """

    factory: str
    enabled_by: tuple[str, ...] = ()
    validator: str = ''
    taps: bool = False
    replay: str = ''


@dataclass(frozen=True)
class Diagnostic:
    """
    A field of `RobotStatus` that consensus_node publishes on /diagnostics under `key`.

    :param separator: joins the items of a tuple.
    :param warns: whether the items are problems, which raise the level to WARN.
    """

    key: str
    field: str
    separator: str = ' '
    warns: bool = False


@dataclass(frozen=True, kw_only=True)
class Manifest:
    """
    Declaration of one feature.

    :param name: name of its directory in `features/`.
    :param requires: features whose modules it may import.
    """

    name: str
    requires: tuple[str, ...] = ()
    part: Part | None = None
    diagnostics: tuple[Diagnostic, ...] = ()
    verbs: tuple[Verb, ...] = ()
    client: ClientAttribute | None = None

    def module_name(self, module: str) -> str:
        """Return the full name of one of the feature's modules."""
        return f'swarm_consensus.features.{self.name}.{module}'

    def load(self, reference: str) -> Any:
        """Import `module` or `module:attribute`, where the module is relative to the feature."""
        module, _, attribute = reference.partition(':')
        found = import_module(self.module_name(module))
        return getattr(found, attribute) if attribute else found


@cache
def manifests() -> tuple[Manifest, ...]:
    """Return the manifests of all features, in the order of `features.FEATURES`."""
    return tuple(
        import_module(f'swarm_consensus.features.{name}.manifest').MANIFEST for name in FEATURES
    )
