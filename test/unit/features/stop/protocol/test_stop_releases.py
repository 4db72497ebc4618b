"""Tests that the log keeps the latest stop releases, also across a snapshot."""

from __future__ import annotations

from swarm_consensus.features.stop.protocol import releases as stop_releases
from swarm_consensus.features.stop.protocol.messages import Stop
from swarm_consensus.features.stop.protocol.releases import (
    ReleasesImage,
    ReleaseStops,
    StopReleases,
)


def release(state: StopReleases, *stops: Stop) -> None:
    state.apply(1, 0, ReleaseStops('id', 0, 0, stops))


def test_latest_stop_releases_are_kept_in_log_and_snapshot(monkeypatch) -> None:
    monkeypatch.setattr(stop_releases, 'ENDED_MAX', 3)
    state = StopReleases()
    release(state, Stop('c', 1, 1), Stop('a', 1, 1), Stop('b', 1, 1))
    release(state, Stop('c', 1, 2))
    image = state.to_image()
    assert image is not None
    again = StopReleases.restored(image, 2)
    for each in (state, again):
        release(each, Stop('d', 1, 1))
        assert each.to_image() == ReleasesImage((Stop('b', 1, 1), Stop('c', 1, 2), Stop('d', 1, 1)))
    assert state.to_image() == again.to_image()


def test_snapshot_keeps_the_releases_of_each_owner_apart() -> None:
    state = StopReleases()
    stops = Stop('a', 1, 1, 'door'), Stop('a', 1, 2, 'unnamed'), Stop('a', 1, 4, 'unnamed')
    release(state, *stops)
    image = state.to_image()
    assert image is not None
    assert StopReleases.restored(image, 2).ended == {stop.series: stop.order for stop in stops}
