"""
Manifests: everything that the core knows about a feature.

A manifest imports only this module and other declarations. It names its classes and functions as
strings, so declaring a feature does not import it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import cache
from importlib import import_module
from typing import Any

from swarm_consensus.core.base.graph.access import Right
from swarm_consensus.core.base.graph.name import Name
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.base.records import Record
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.features import FEATURES, PACKAGES


@dataclass(frozen=True)
class Verb:
    """A verb of the command `swarm`; `swarm_consensus.cli` describes what its module defines."""

    name: str
    module: str


@dataclass(frozen=True)
class ClientHandle:
    """An object with methods that a client returns; the reference calls an instance `variable`."""

    variable: str
    methods: str
    title: str


@dataclass(frozen=True)
class ClientAttribute:
    """
    The attribute `client.<name>` of both Python clients.

    :param name: '' makes the methods those of the client itself.
    :param methods: a subclass of `ClientMethods`, for `SwarmClient`.
    :param twin: its `Twin`, for `AsyncioSwarmClient`.
    :param title: the heading of its methods in the client's reference.
    :param exports: the types that `swarm_consensus.client` exports, as `module:First,Second`.
    """

    name: str
    methods: str
    twin: str
    title: str
    exports: tuple[str, ...] = ()
    handles: tuple[ClientHandle, ...] = ()


@dataclass(frozen=True)
class RequesterServices:
    """
    The services whose callers are recorded (docs/history.md).

    :param sender: the class by which a client sends its name; it takes the `RobotConnection`.
    """

    services: frozenset[str]
    sender: str


@dataclass(frozen=True)
class Part:
    """
    The feature's services, topics and actions in consensus_node.

    :param factory: takes a `PartContext` and returns a `NodePart`, or None if none is needed.
    :param enabled_by: the part is imported only if one of these parameters is set; () for always.
    :param enabled_if: a further condition on the parameter values.
    :param validator: takes the parameter values, the `RuntimeConfig` and a function that resolves
        topic names; raises ValueError. `swarm check` calls it too, so it must not import ROS.
    :param machine_check: takes the parameter values and returns what this machine lacks for the
        part, or ''. `swarm check` warns about it, and the node starts nevertheless.
    :param taps: whether the part taps the topics of other parts, and so is created before them.
    :param replay: takes a recording's settings and returns the `RobotRuntime` arguments that the
        part supplied when it was recorded.
    """

    factory: str
    enabled_by: tuple[str, ...] = ()
    validator: str = ''
    machine_check: str = ''
    taps: bool = False
    replay: str = ''
    enabled_if: Callable[[Mapping[str, Any]], bool] = lambda values: True


@dataclass(frozen=True)
class Diagnostic:
    """
    A field of `RobotStatus` that consensus_node publishes on /diagnostics under `key`.

    :param separator: joins the items of a tuple.
    """

    key: str
    field: str
    separator: str = ' '


@dataclass(frozen=True)
class MessageKind:
    """
    A peer message. Its number never changes its meaning (docs/wire.md).

    :param reference: its value class, imported when the first such message is sent or received.
    :param named_only: whether only robots listed in swarm.yaml exchange it.
    :param log_guests: whether guests that were admitted to the log exchange it nevertheless.
    :param coalescing: a newer message replaces a queued one with the same receivers and equal
        values in these fields. A string names a function `(message, receivers)` that returns the
        value to compare, or None to keep both. None never replaces.
    """

    number: int
    reference: str
    traffic_class: TrafficClass = TrafficClass.LOG
    named_only: bool = False
    log_guests: bool = False
    coalescing: tuple[str, ...] | str | None = None


@dataclass(frozen=True)
class LogCommandKind:
    """
    A log command, with its part of the replicated state. Every robot applies it.

    :param number: permanent number in the log and in snapshots, 16 or higher.
    :param reference: a subclass of `ReplicatedType`.
    :param format: only for commands older than format 35: an entry from before this one is skipped.
    """

    number: int
    reference: str
    format: int = 1


@dataclass(frozen=True)
class StateAdapter:
    """
    Fills the places that released snapshots and commands reserve outside any `LogCommandKind`.

    :param state: the subclass of `ReplicatedState` that every robot uses.
    :param commands: a mapping from a command's number to its class and its first format.
    :param first_types: the numbers of the replicated types that a snapshot lists first. The others
        follow in the order of the manifests.
    """

    state: str
    commands: str
    first_types: tuple[int, ...]


@dataclass(frozen=True)
class RecordKind:
    """
    A record on the robot's own disk. Its number and fields never change.

    :param key: its key, or the prefix of its keys if it ends with a slash.
    :param reference: its value class.
    """

    key: str
    number: int
    reference: str

    def matches(self, key: str) -> bool:
        """Return whether a record with this key is of this kind."""
        return key.startswith(self.key) if self.key.endswith('/') else key == self.key


@dataclass(frozen=True)
class Executable:
    """
    A node besides consensus_node.

    :param validator: takes the node's parameter values and raises ValueError if the node would
        refuse them. It must not need ROS.
    :param publishes: the `Name.key` of each topic that it publishes; likewise `subscribes`.
    :param services: the keys of the services and actions that it serves or calls.
    :param is_client: whether it may use any name of consensus_node, and so follows all renames.
    :param shared_memory: whether it receives messages large enough to use shared memory.
    :param hosted: the node class that may run in the process of consensus_node; '' if none may.
    :param group_module: the program that runs several such nodes of a robot in one process.
    """

    name: str
    module: str
    validator: str = ''
    publishes: tuple[str, ...] = ()
    subscribes: tuple[str, ...] = ()
    services: tuple[str, ...] = ()
    shared_memory: bool = False
    hosted: str = ''
    group_module: str = ''
    is_client: bool = False


@dataclass(frozen=True)
class RuntimePart:
    """
    The feature's behaviour in the robot's main loop. It is imported when it is first needed.

    :param reference: a subclass of `Feature`.
    :param order: the loop calls parts in ascending order. The order is visible in recordings.
    :param requests: its request classes, or unions of them; they wait until the robot has joined.
    :param requests_at_boot: requests that it takes even while the robot is probing its name.
    :param receives: whether it takes the feature's peer messages.
    :param needed: takes the `Core` and returns whether the configuration or the replicated state
        needs the part. A stored record of the feature also loads it.
    :param on_demand: whether a request, a message or a later change of `needed` loads it;
        otherwise a robot that does not need it at boot ignores its requests and messages.
    :param standby: a subclass of `UnloadedFeature` that runs until the part is loaded.
    :param status: takes the `RuntimeConfig` and returns the part's fields of `RobotStatus`, with
        the values that they have until it is loaded.
    :param arguments: keyword arguments of `RobotRuntime` that it reads from `Core.arguments`.
    """

    reference: str
    order: int = 1000
    requests: tuple[str, ...] = ()
    requests_at_boot: tuple[str, ...] = ()
    receives: bool = False
    needed: Callable[[Any], bool] = lambda core: False
    on_demand: bool = True
    standby: str = ''
    status: Callable[[Any], dict[str, Any]] = lambda config: {}
    arguments: tuple[str, ...] = ()


@dataclass(frozen=True)
class NodeSettings:
    """
    The feature's parameters of consensus_node, which are also its part of `RuntimeConfig`.

    :param group: a subclass of `FeatureSettings`. Every robot imports it, so keep its module light.
    :param rank: orders the features in the list of parameters, lowest first.
    :param before: the core's parameter that follows them in that list; '' for the end.
    """

    group: str
    rank: int = 100
    before: str = ''


@dataclass(frozen=True, kw_only=True)
class Manifest:
    """
    Declaration of one feature.

    :param name: name of its directory in `features/`, or in a group there.
    :param requires: features whose modules it may import.
    :param consensus_settings: parameters of consensus_node, as the fields of a `FeatureSettings`.
    :param messages: numbers of peer messages; `records` has those of records on disk.
    :param commands: log commands, with the `ReplicatedType` that they determine.
    :param runtime: its `Feature` classes: behaviour in the loop, requests, status and findings.
    :param part: its `NodePart`: services, topics and actions of consensus_node. A large one imports
        its services at the first request.
    :param names: ROS names that swarm.yaml can change; `executables` has further nodes.
    :param client: the `ClientMethods` of `client.<name>`; other features use `methods_of`.
    :param verbs: verbs of `swarm`. In a verb's module, `GROUP` chooses its group in the help, and
        `MANUAL` its link in docs/commands.md.
    :param findings: the module that declares a `FindingKind` for each finding that it reports.
    :param schema: its `YamlSchema`: sections and checks of swarm.yaml.
    :param rights: further rights that stations need at names of other features, by `Name.key`.
    :param reserved: the subjects, keys, streams, memory kinds and tasks that it uses internally.
    """

    name: str
    requires: tuple[str, ...] = ()
    consensus_settings: NodeSettings | None = None
    messages: tuple[MessageKind, ...] = ()
    commands: tuple[LogCommandKind, ...] = ()
    state_adapter: StateAdapter | None = None
    records: tuple[RecordKind, ...] = ()
    runtime: tuple[RuntimePart, ...] = ()
    part: Part | None = None
    diagnostics: tuple[Diagnostic, ...] = ()
    findings: str = ''
    verbs: tuple[Verb, ...] = ()
    client: ClientAttribute | None = None
    requesters: RequesterServices | None = None
    schema: str = ''
    executables: tuple[Executable, ...] = ()
    names: tuple[Name, ...] = ()
    rights: tuple[tuple[str, Right], ...] = ()
    reserved: tuple[ReservedName, ...] = ()

    def own_records(self, records: Iterable[Record]) -> list[Record]:
        """Return the records that belong to this feature."""
        return [each for each in records if any(kind.matches(each.key) for kind in self.records)]

    def module_name(self, module: str) -> str:
        """Return the full name of one of the feature's modules."""
        return f'{_package(self.name)}.{module}'

    def owns(self, kind: type[Any]) -> bool:
        """Return whether a class is defined in this feature."""
        return kind.__module__.startswith(self.module_name(''))

    def load(self, reference: str) -> Any:
        """Import `module` or `module:attribute`, where the module is relative to the feature."""
        module, _, attribute = reference.partition(':')
        found = import_module(self.module_name(module))
        return getattr(found, attribute) if attribute else found


def _package(name: str) -> str:
    inner = name if name in PACKAGES else f'features.{FEATURES.get(name, name)}'
    return f'swarm_consensus.{inner}'


def check_unique(what: str, declared: Iterable[tuple[object, str]]) -> None:
    """
    Check pairs of a number or key and the class that it is declared for.

    :raises ValueError: a number or key is declared twice.
    """
    names: dict[object, str] = {}
    for key, name in declared:
        if key in names:
            raise ValueError(f'duplicate {what} {key}: declared for {names[key]} and for {name}')
        names[key] = name


@cache
def manifests() -> tuple[Manifest, ...]:
    """Return the manifests of all features, in the order of `features.FEATURES`."""
    found = [import_module(f'{_package(name)}.manifest').MANIFEST for name in FEATURES]
    for name, manifest in zip(FEATURES, found, strict=True):
        if manifest.name != name:
            raise ValueError(f'feature {name}: set name={name!r} in its manifest.py')
    return tuple(found)


def state_adapter() -> tuple[Manifest, StateAdapter]:
    """Return the only state adapter, with the manifest that declares it."""
    (declared,) = [(owner, owner.state_adapter) for owner in manifests() if owner.state_adapter]
    return declared


@cache
def requester_services() -> tuple[Manifest, RequesterServices]:
    """Return the only `RequesterServices`, with the manifest that declares them."""
    (declared,) = [(owner, owner.requesters) for owner in manifests() if owner.requesters]
    return declared


@cache
def all_manifests() -> tuple[Manifest, ...]:
    """Return the manifests of `features.PACKAGES`, followed by those of the features."""
    packages = (import_module(f'{_package(name)}.manifest').MANIFEST for name in PACKAGES)
    return (*packages, *manifests())


@cache
def executables() -> dict[str, tuple[Manifest, Executable]]:
    """Return all executables except consensus_node by name, each with its manifest."""
    return {each.name: (owner, each) for owner in all_manifests() for each in owner.executables}
