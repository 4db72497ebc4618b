"""The belief rate limit is the lower of the parameter and the capacity of consensus_node."""

from __future__ import annotations

import math
from types import SimpleNamespace
from typing import Any

import pytest

from swarm_consensus.inference.node import belief_rate
from swarm_consensus.inference.node.belief_rate import FLOW_TIMEOUT_S, BeliefRate
from swarm_consensus.msg import FlowControl


class Node:
    """Fake node that exposes the callback of its only subscription."""

    def create_subscription(self, _kind: Any, topic: str, callback: Any, *_: Any, **__: Any) -> Any:
        assert topic == 'flow'
        self.hear = callback
        return SimpleNamespace(topic_name=topic)


def flow(robot: str, rate_hz: float) -> FlowControl:
    return FlowControl(robot=robot, belief_rate_max=rate_hz)


def test_lower_rate_limit_applies_and_flow_limit_expires(monkeypatch: pytest.MonkeyPatch):
    now = 100.0
    monkeypatch.setattr(belief_rate, 'time', SimpleNamespace(monotonic=lambda: now))
    node: Any = Node()
    limits: list[float] = []
    rate = BeliefRate(node, None, 'r1', limits.append)  # type: ignore[arg-type]
    rate.set_rate_max(10.0)
    node.hear(flow('r1', 4.0))
    node.hear(flow('r1', 20.0))
    assert limits == [10.0, 4.0, 10.0]
    node.hear(flow('r2', 1.0))
    node.hear(flow('r1', math.nan))
    assert limits == [10.0, 4.0, 10.0], 'for another robot, or no number'
    rate.set_rate_max(0.0)
    assert limits[-1] == 20.0
    now += FLOW_TIMEOUT_S
    rate.expire_flow_limit()
    assert limits[-1] == 20.0
    now += 0.1
    rate.expire_flow_limit()
    assert (limits[-1], rate.flow_hz) == (0.0, 0.0)
