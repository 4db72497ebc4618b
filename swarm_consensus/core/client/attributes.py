"""The attributes that features add to both clients, such as `client.tasks`."""

from __future__ import annotations

from operator import attrgetter
from typing import Any, TypeVar, cast

from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin
from swarm_consensus.core.manifest import ClientAttribute, Manifest, manifests

ClientT = TypeVar('ClientT', bound=ClientMethods | Twin)


class _LazyAttribute:
    """Descriptor that creates a feature's methods, or their asyncio twin, on first use."""

    def __init__(self, manifest: Manifest, declared: ClientAttribute) -> None:
        self._load = manifest.load
        self._declared = declared

    def __get__(self, client: ClientMethods | Twin | None, owner: type) -> Any:
        if client is None:
            return self
        name = self._declared.name
        if isinstance(client, Twin):
            made = self._load(self._declared.twin)(client._bridge, attrgetter(name))
        else:
            made = self._load(self._declared.methods)(client._connection)
        # Cache it in the instance, which takes precedence over this descriptor.
        vars(client)[name] = made
        return made


def with_feature_attributes(client: type[ClientT]) -> type[ClientT]:
    """
    Return a subclass of a client class with the methods that each manifest declares.

    :raises TypeError: the name of an attribute is already in use.
    """
    declared = [(manifest, manifest.client) for manifest in manifests() if manifest.client]
    bases = [
        manifest.load(each.twin if issubclass(client, Twin) else each.methods)
        for manifest, each in declared
        if not each.name
    ]
    extended = type(client.__name__, (client, *bases), {'__module__': client.__module__})
    for manifest, each in declared:
        if hasattr(extended, each.name):
            raise TypeError(
                f'feature {manifest.name}: {client.__name__}.{each.name} already exists'
            )
        if each.name:
            setattr(extended, each.name, _LazyAttribute(manifest, each))
    return extended


def methods_of(client: ClientMethods | Twin, kind: type[ClientT]) -> ClientT:
    """Return the methods of one feature with their type: `client.tasks` for `Tasks`."""
    (name,) = (each.client.name for each in manifests() if each.client and each.owns(kind))
    return cast(ClientT, getattr(client, name) if name else client)
