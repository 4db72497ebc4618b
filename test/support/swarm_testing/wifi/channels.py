"""The choice between the fast model of an access point and that of ns-3."""

from __future__ import annotations

from collections.abc import Collection
from random import Random
from typing import Protocol

from swarm_consensus.simulation.access_point import AccessPoint, SharedChannel


class OpenChannel(Protocol):
    """A factory of channels; `bench.wifi.ns3_channel.Ns3Channel` documents the arguments."""

    def __call__(
        self,
        stations: int,
        *,
        seed: int,
        now_ns: int,
        priorities: Collection[int],
        distant: Collection[int] = (),
    ) -> SharedChannel: ...


def fast_channel(
    stations: int,
    *,
    seed: int,
    now_ns: int,
    priorities: Collection[int],
    distant: Collection[int] = (),
) -> SharedChannel:
    """Return the package's own model, whose stations need not join."""
    return AccessPoint(Random(seed), distant)
