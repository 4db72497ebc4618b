"""Tests of how long consensus_node waits for its tasks at shutdown."""

from unittest.mock import Mock

import pytest

from swarm_consensus.core.ros.node import departure
from swarm_consensus.features.fleet.tasks.node.services import TaskServices
from swarm_consensus.features.fleet.tasks.settings import TaskSettings


@pytest.mark.parametrize(('clock_stops_s', 'left_s'), [(0.0, 0.75), (1.0, 1.75), (99.0, 4.25)])
def test_shutdown_wait_ends_early_when_clock_stops(
    monkeypatch: pytest.MonkeyPatch, clock_stops_s: float, left_s: float
) -> None:
    now_s = 0.0
    monkeypatch.setattr(departure, 'time', Mock(monotonic=lambda: now_s))
    context = Mock(config=Mock(of=lambda group: TaskSettings()))
    context.node.get_clock().now = lambda: min(now_s, clock_stops_s)
    services = TaskServices(context, Mock(), Mock(), Mock(), Mock())
    services.begin(Mock())
    while not services.leave(callbacks_run=True)():
        now_s += 0.25
    assert now_s == left_s
