"""Both clients get the attributes that the manifests declare."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, get_type_hints

import pytest
from swarm_testing.client_attributes import attribute_classes

from swarm_consensus.client import AsyncioSwarmClient, SwarmClient
from swarm_consensus.core.client import attributes
from swarm_consensus.core.client.api.asyncio_base_client import AsyncioBaseClient
from swarm_consensus.core.client.api.base_client import BaseClient
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin
from swarm_consensus.features.stop.client import AsyncioFleet, Fleet
from swarm_consensus.features.stop.manifest import MANIFEST


def declare(monkeypatch: pytest.MonkeyPatch, name: str) -> None:
    """Patch the manifests to a single feature whose attribute has the given name."""
    manifest = replace(MANIFEST, client=replace(MANIFEST.client, name=name))
    monkeypatch.setattr(attributes, 'manifests', lambda: (manifest,))


def test_a_declared_attribute_is_created_once_for_each_client(monkeypatch) -> None:
    declare(monkeypatch, 'brakes')
    unused: Any = object()
    client = attributes.with_feature_attributes(type('Client', (ClientMethods,), {}))(unused)
    twin = attributes.with_feature_attributes(type('Asyncio', (Twin,), {}))(unused, unused)
    assert (type(client.brakes), type(twin.brakes)) == (Fleet, AsyncioFleet)
    assert client.brakes is client.brakes
    assert twin.brakes._origin(client) is client.brakes


def test_methods_without_an_attribute_become_those_of_the_client(monkeypatch) -> None:
    declare(monkeypatch, '')
    unused: Any = object()
    client = attributes.with_feature_attributes(type('Client', (ClientMethods,), {}))(unused)
    twin = attributes.with_feature_attributes(type('Asyncio', (Twin,), {}))(unused, unused)
    assert isinstance(client, Fleet) and isinstance(twin, AsyncioFleet)
    assert attributes.methods_of(twin, AsyncioFleet) is twin


def test_the_base_clients_have_all_methods_of_the_public_clients() -> None:
    def names(client: type) -> set[str]:
        return {name for name in dir(client) if not name.startswith('__')}

    assert names(SwarmClient) - names(BaseClient) == {'connect'}
    assert names(AsyncioSwarmClient) == names(AsyncioBaseClient)


def test_an_attribute_cannot_replace_a_method(monkeypatch) -> None:
    declare(monkeypatch, 'put')
    with pytest.raises(TypeError, match=r'feature stop: Client\.put already exists'):
        attributes.with_feature_attributes(type('Client', (SwarmClient,), {}))


@pytest.mark.parametrize('name', attribute_classes())
def test_static_types_match_the_manifests(name: str) -> None:
    annotated = (get_type_hints(SwarmClient)[name], get_type_hints(AsyncioSwarmClient)[name])
    assert annotated == attribute_classes()[name]
