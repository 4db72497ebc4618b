"""
The port through which a robot or station exchanges frames, whichever carrier is behind it.

A link carries serialized frames, to all members or to one. It may lose, duplicate and reorder them,
and it checks nothing: the receiver's guard does.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Protocol

from swarm_consensus.core.loop.values.ports import Inbox, Transport
from swarm_consensus.core.radio.link.arrivals import Reaches
from swarm_consensus.core.radio.link.settings import LinkRole, LinkSettings
from swarm_consensus.core.settings.consensus import ConsensusSettings
from swarm_consensus.core.settings.network_parameters import network_from


class FrameLink(Transport, Inbox, Protocol):
    """
    A carrier of frames.

    One thread calls `send`, `wait` and `take`. `wake` and `problems` are thread-safe. Call the
    other methods only while that thread does not use the link.
    """

    def discard_received(self) -> None:
        """Drop the frames that have arrived so far."""

    def destroy(self) -> None:
        """Close the link, after the frames that were sent have left."""

    def problems(self) -> tuple[str, ...]:
        """Return what currently impairs the link, each with its cause; never blocks."""


def link_settings(values: Mapping[str, Any], role: LinkRole) -> LinkSettings:
    """Return the settings for parameters of consensus_node; missing ones have their defaults."""
    core = ConsensusSettings.from_values(values)
    return LinkSettings(
        network=network_from(values),
        role=role,
        swarm=core.swarm,
        name=core.robot,
        robots=core.robots,
        voters_max=core.voters_max,
        depth=core.frames_depth,
        reliable=core.frames_reliability == 'reliable',
        frame_bytes_max=core.frame_bytes_max,
    )


def open_link(
    values: Mapping[str, Any], role: LinkRole = 'robot', reaches: Reaches | None = None
) -> FrameLink:
    """
    Open the link that `network.link` names; needs no ROS context.

    :param values: parameters as consensus_node has them: `swarm`, `robots`, `robot` (the name of
        this member, also of a station) and those of `link_parameters`.
    :param reaches: returns whether a sender is in range of a simulated radio.
    :raises ValueError: the settings cannot work; the message says what to change.
    """
    return open_carrier(link_settings(values, role), reaches)


def open_carrier(settings: LinkSettings, reaches: Reaches | None = None) -> FrameLink:
    """Like `open_link`, for settings. A listener can also open the link `shared`."""
    if settings.network.link == 'zenoh':
        from swarm_consensus.core.radio.link.zenoh.checks import check_zenoh

        check_zenoh(settings)
        from swarm_consensus.core.radio.link.zenoh.carrier import ZenohLink

        return ZenohLink(settings, reaches)
    if settings.network.link == 'shared' and settings.role != 'listener':
        raise ValueError(
            f'a {settings.role} with a link needs `network: {{link: private}}` or zenoh'
        )
    from swarm_consensus.core.radio.link.dds_link import DdsLink

    return DdsLink(settings, reaches)
