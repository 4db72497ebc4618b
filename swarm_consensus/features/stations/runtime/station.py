"""The loop of a station: opens calls at robots, and reports which robots accept them."""

from __future__ import annotations

from swarm_consensus.core.base.values import value


@value
class StationConfig:
    """
    Settings of a station's runtime.

    :param name: name of the station, and of its key. Several processes may share it.
    :param robots: the robots that swarm.yaml lists.
    :param guests_max: maximum number of other robots; 0 unless membership is open.
    :param frame_bytes_max: `frame_bytes_max` of the robots.
    """

    name: str
    swarm: str
    robots: tuple[str, ...]
    guests_max: int = 0
    frame_bytes_max: int = 60_000
