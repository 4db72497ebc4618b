"""Runs the request of a verb that needs a snapshot of all robots."""

from __future__ import annotations

import argparse
from collections.abc import Awaitable, Callable
import os
import sys
import time
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.client.cli.asking import ask
from swarm_consensus.core.client.cli.silence import silence_hint

if TYPE_CHECKING:
    from swarm_consensus.views.values import SwarmView

# Robots report once a second. One that is not heard within this time is left out.
LISTEN_S = 3.0


def ask_observed(
    arguments: argparse.Namespace,
    request: Callable[[Any, SwarmView, Callable[[str], str]], Awaitable[int]],
) -> int:
    """
    Listen to the robots, and return the exit code of a request to the leader or any robot.

    :param request: takes a client, the snapshot, and a function for the namespace of a robot.
    """
    os.environ.setdefault('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    # Imported late, so that `--help` does not wait for ROS.
    from swarm_consensus.views.live.listener import Listener

    with Listener(arguments.swarm) as listener:
        # The first robot that is heard may be cut off.
        deadline_s = time.monotonic() + arguments.timeout
        while not (view := listener.look()).has_quorum and time.monotonic() < deadline_s:
            time.sleep(0.1)
        deadline_s = min(deadline_s, time.monotonic() + LISTEN_S)
        while not all(row.heard for row in view.robots) and time.monotonic() < deadline_s:
            time.sleep(0.1)
            view = listener.look()
        namespaces = {row.robot: listener.namespace_of(row.robot) for row in view.robots}
    if not view.to_ask:
        print(f'no robot is heard; {silence_hint(arguments.described)}', file=sys.stderr)
        return 1
    arguments.robot = view.to_ask
    arguments.namespace = namespaces[view.to_ask]
    return ask(arguments, lambda client: request(client, view, namespaces.__getitem__))
