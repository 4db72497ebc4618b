"""Tests of properties that every node must have."""

from __future__ import annotations

from importlib import import_module
import inspect
import re

import pytest


def assigned(kind: type) -> set[str]:
    """Return the attributes that the methods of a class set."""
    return set(re.findall(r'self\.(\w+)(?:: [^=\n]+)? = ', inspect.getsource(kind)))


@pytest.mark.parametrize(
    ('module', 'name'),
    [
        ('swarm_consensus.core.ros.node.consensus_node', 'ConsensusNode'),
        ('swarm_consensus.inference.node.inference_node', 'InferenceNode'),
        ('swarm_consensus.simulation.node.sim_node', 'SimNode'),
        ('swarm_consensus.views.live.view_node', 'ViewNode'),
        ('swarm_consensus.views.http.node', 'HttpNode'),
    ],
)
def test_node_does_not_overwrite_rclpy_attributes(module: str, name: str) -> None:
    """A node overwrites no rclpy attribute, because executors read some of them."""
    node = getattr(import_module(module), name)
    bases = [each for each in node.__mro__ if each.__module__.startswith('rclpy')]
    theirs = set().union(*map(assigned, bases))
    assert '_timers' in theirs
    assert not assigned(node) & theirs
