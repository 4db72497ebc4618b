"""The attributes that features add to both clients, such as `client.tasks`."""

from __future__ import annotations

from operator import attrgetter
from typing import Any, TypeVar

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
    Add the attribute that each manifest declares to a client class.

    :raises TypeError: the name of an attribute is already in use.
    """
    for manifest in manifests():
        if (declared := manifest.client) is not None:
            if hasattr(client, declared.name):
                raise TypeError(
                    f'feature {manifest.name}: {client.__name__}.{declared.name} already exists'
                )
            setattr(client, declared.name, _LazyAttribute(manifest, declared))
    return client
