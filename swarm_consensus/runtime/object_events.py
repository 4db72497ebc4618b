"""What goes into the runtime and comes out of it about the shared map of objects."""

from __future__ import annotations

from swarm_consensus.protocols.values import value
from swarm_consensus.runtime.feature_values import FeatureInput, FeatureOutput

# Kinds of the body of a page: with coordinates of 32 bits, and with larger ones.
PAGE_KIND, WIDE_PAGE_KIND = 1, 2
WIDE_PAGE_FORMAT = 15


@value
class ObjectPagesUpdate(FeatureInput):
    """
    What this robot tells the others of its tracks.

    :param pages: number and content of each page that is new; the runtime reads only its kind.
    """

    pages: tuple[tuple[int, bytes], ...]


@value
class ObjectPageNotification(FeatureOutput):
    """
    A page of another robot, newer than all before it of this number and boot.

    :param incarnation: boot of that robot.
    """

    robot: str
    incarnation: int
    number: int
    page: bytes


@value
class WidePagesNotification(FeatureOutput):
    """
    Wide pages of this robot have begun or ceased to wait for their format.

    :param waiting: whether any page waits, so that the other robots lack it.
    """

    waiting: bool
