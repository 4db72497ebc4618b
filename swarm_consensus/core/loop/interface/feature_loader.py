"""
Creates a robot's features from their manifests, each when it is first needed.

An `UnloadedFeature` holds the place of each feature until then. Loading must not be observable: a
feature that is loaded late behaves as if it had been idle since boot.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any, TypeVar, get_args

from swarm_consensus.core.log.state.replicated import Applied
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.manifest import Manifest, RuntimePart, manifests

FeatureT = TypeVar('FeatureT', bound=Feature)


def request_types(manifest: Manifest, references: Iterable[str]) -> list[type[Any]]:
    """Import the request types that the references name, as classes or as unions."""
    return [kind for each in map(manifest.load, references) for kind in get_args(each) or (each,)]


class UnloadedFeature(Feature):
    """
    Placeholder that loads its feature as soon as the replicated state needs it.

    A feature whose idle behaviour depends on time names a subclass in its manifest.

    :param loaded: called with this placeholder and the new feature.
    """

    dormant = True

    def __init__(
        self,
        core: Core,
        manifest: Manifest,
        part: RuntimePart,
        loaded: Callable[[UnloadedFeature, Feature], None],
    ) -> None:
        self.manifest = manifest
        self.part = part
        self._core = core
        self._loaded = loaded

    def load(self) -> Feature:
        """Import and create the feature, which takes the place of this placeholder."""
        feature: Feature = self.manifest.load(self.part.reference)(self._core)
        self._loaded(self, feature)
        return feature

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Reserve a place in the step order, since another feature's step may load this one."""

    def on_applied(self, applied: Applied, now_ns: int, outputs: list[Output]) -> None:
        """Load the feature if the entry concerns it."""
        if self.part.needed(self._core):
            self.load().on_applied(applied, now_ns, outputs)

    def on_snapshot_installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Load the feature if the snapshot concerns it."""
        if self.part.needed(self._core):
            self.load().on_snapshot_installed(now_ns, outputs)


class FeatureSet:
    """
    The features of one robot, in the order in which the loop calls them.

    :ivar all: the features and placeholders; the list is updated in place.
    :ivar idle_status: the features' fields of `RobotStatus` while they are not loaded.
    :raises TypeError: if no feature takes one of `core.arguments`.
    """

    def __init__(self, core: Core) -> None:
        parts = [(manifest, part) for manifest in manifests() for part in manifest.runtime]
        parts.sort(key=lambda each: each[1].order)
        if unknown := core.arguments.keys() - {name for _, p in parts for name in p.arguments}:
            raise TypeError(f'no feature takes the arguments {", ".join(sorted(unknown))}')
        self.all: list[Feature] = []
        self.idle_status: dict[str, Any] = {}
        # The declaration of each item of `all`; the core's own features have only an order.
        self._parts: list[tuple[Manifest | None, RuntimePart]] = []
        self._hooked: dict[str, list[Feature]] = {}
        for manifest, part in parts:
            self.idle_status |= part.status(core.config)
            # The first part of a feature owns its records.
            has_records = part is manifest.runtime[0] and bool(
                manifest.own_records(core.boot.records)
            )
            needed = part.needed(core) or has_records
            if needed or part.on_demand:
                kind = manifest.load(part.standby) if part.standby else UnloadedFeature
                standby = kind(core, manifest, part, self._replace)
                self._parts.append((manifest, part))
                self.all.append(standby)
                if needed:
                    standby.load().on_boot()

    def add(self, order: int, *features: Feature) -> None:
        """Add features of the core; call it before the first step."""
        place = sum(part.order <= order for _, part in self._parts)
        self.all[place:place] = features
        self._parts[place:place] = [(None, RuntimePart('', order))] * len(features)
        for hook, hooked in self._hooked.items():
            hooked[:] = self._find_overriding(hook)

    def with_hook(self, hook: str) -> Sequence[Feature]:
        """Return a live list of the features that override a hook; most override only a few."""
        return self._hooked.setdefault(hook, self._find_overriding(hook))

    def _find_overriding(self, hook: str) -> list[Feature]:
        default = getattr(Feature, hook)
        return [each for each in self.all if getattr(type(each), hook) is not default]

    def _replace(self, standby: UnloadedFeature, feature: Feature) -> None:
        self.all[self.all.index(standby)] = feature
        for hook, hooked in self._hooked.items():
            if standby in hooked:
                # The loop may be iterating over this list, so no other item may move.
                hooked[hooked.index(standby)] = feature
            elif feature in (overriding := self._find_overriding(hook)):
                hooked[:] = overriding

    def loaded(self, kind: type[FeatureT]) -> FeatureT | None:
        """Return the feature of a class, or None if it is not loaded."""
        return next((each for each in self.all if isinstance(each, kind)), None)

    def load(self, kind: type[FeatureT]) -> FeatureT:
        """
        Return the feature of a class, loading it if necessary.

        :raises LookupError: if the configuration disables the feature.
        """
        for place, (manifest, part) in enumerate(self._parts):
            if manifest and manifest.owns(kind) and part.reference.endswith(f':{kind.__name__}'):
                self._load(place)
        if (feature := self.loaded(kind)) is None:
            raise LookupError(f'this robot has no {kind.__name__}')
        return feature

    def _load(self, place: int) -> Feature:
        found = self.all[place]
        return found.load() if isinstance(found, UnloadedFeature) else found

    def load_for_request(self, kind: type[Any]) -> tuple[Feature, bool] | None:
        """Load the feature that takes a request; also return whether it does so at boot."""
        for place, (manifest, part) in enumerate(self._parts):
            if manifest is None:
                later = self.all[place].requests
                at_boot = self.all[place].requests_at_boot
            elif manifest.owns(kind):
                later = tuple(request_types(manifest, part.requests))
                at_boot = tuple(request_types(manifest, part.requests_at_boot))
            else:
                continue
            if kind in later or kind in at_boot:
                return self._load(place), kind in at_boot
        return None

    def load_for_message(self, kind: type[Any]) -> Feature | None:
        """Load the feature that takes a peer's message; None if this robot has no such feature."""
        for place, (manifest, part) in enumerate(self._parts):
            if kind in self.all[place].messages or (
                manifest and part.receives and manifest.owns(kind)
            ):
                return self._load(place)
        return None
