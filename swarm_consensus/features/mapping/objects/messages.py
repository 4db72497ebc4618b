"""Runtime inputs and outputs of the shared object map."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.fleet.site.object_places import ObjectPlace


@value
class ObjectPagesUpdate(FeatureInput):
    """
    Pages of this robot's tracks to send to its peers.

    :param pages: number and content of each new page.
    """

    pages: tuple[tuple[int, bytes], ...]


@value
class ObjectSubjectsUpdate(FeatureInput):
    """The subjects of the objects on the map, which `keep` must not forget."""

    subjects: tuple[str, ...]


@value
class ObjectPlacesUpdate(FeatureInput):
    """All objects currently in this robot's map; resent whenever the map changes."""

    objects: tuple[ObjectPlace, ...]


ObjectInput = ObjectPagesUpdate | ObjectSubjectsUpdate | ObjectPlacesUpdate


@value
class ObjectPageNotification(FeatureOutput):
    """
    A peer's page, newer than all earlier pages with the same number and boot.

    :param incarnation: boot of the peer.
    """

    robot: str
    incarnation: int
    number: int
    page: bytes
