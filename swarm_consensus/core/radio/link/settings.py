"""The settings of a link, in a module that a relay process can import quickly."""

from __future__ import annotations

from typing import Literal

from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.core.ros.patches.packet_marks import link_marks
from swarm_consensus.core.settings.network_parameters import NetworkSettings

# A `robot`, which may be a guest, and a `station` get broadcast frames and their own direct frames.
# A `listener` gets the direct frames of all members too, and can only broadcast.
LinkRole = Literal['robot', 'station', 'listener']


@value
class LinkSettings:
    """
    What a carrier needs to know of its member.

    :param name: name of this member, to which direct frames are addressed.
    :param robots: the robots that swarm.yaml names.
    :param depth: how many frames of one kind may wait for `take`.
    :param frame_bytes_max: the largest batch in a frame.
    """

    network: NetworkSettings
    role: LinkRole
    swarm: str
    name: str
    robots: tuple[str, ...]
    voters_max: int
    depth: int
    reliable: bool
    frame_bytes_max: int

    @property
    def marks(self) -> dict[TrafficClass, int]:
        """Return the DSCP of each traffic class that the carrier marks."""
        network = self.network
        is_enabled = network.dscp and (network.link != 'zenoh' or network.zenoh_dscp)
        return link_marks(self.name, self.robots, is_enabled=is_enabled, is_reliable=self.reliable)
