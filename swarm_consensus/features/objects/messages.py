"""Runtime inputs and outputs of the shared object map."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.runtime_types.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.site.object_places import ObjectPlace

# Page body kinds: 32-bit coordinates and wider coordinates.
PAGE_KIND, WIDE_PAGE_KIND = 1, 2
WIDE_PAGE_FORMAT = 15


@value
class ObjectPagesUpdate(FeatureInput):
    """
    Pages of this robot's tracks to send to its peers.

    :param pages: number and content of each new page; the runtime reads only its kind.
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


@value
class WidePagesNotification(FeatureOutput):
    """
    Notification that wide pages have started or stopped waiting for their format.

    :param waiting: whether any page is held back and therefore missing at the peers.
    """

    waiting: bool
