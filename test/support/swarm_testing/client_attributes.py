"""The attributes that the manifests add to the clients."""

from __future__ import annotations

from swarm_consensus.core.manifest import manifests


def attribute_classes() -> dict[str, tuple[type, type]]:
    """Return the method class of each attribute and its asyncio counterpart."""
    return {
        each.client.name: (each.load(each.client.methods), each.load(each.client.twin))
        for each in manifests()
        if each.client and each.client.name
    }
