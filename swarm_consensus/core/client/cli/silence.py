"""Tells the user of a verb that hears no robot where it has looked, and what to try."""

from __future__ import annotations

from collections.abc import Callable
import os
import sys
import threading
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from swarm_consensus.core.settings.swarm import Swarm

SILENCE_S = 5.0


def silence_hint(swarm: Swarm | None = None) -> str:
    """
    Return the settings that may keep this process from hearing robots.

    :param swarm: the swarm.yaml that the verb was given; None if it uses the environment.
    """
    from swarm_consensus.core.ros.processes.host_names import HostNames
    from swarm_consensus.core.ros.processes.named_peers import static_peers

    names = HostNames(static_peers() if swarm is None else swarm.network.static_peers)
    names.wait()
    if unresolved := names.unresolved():
        return f'the name of {", ".join(unresolved)} has not resolved; {_settings_hint(swarm)}'
    return _settings_hint(swarm)


def _settings_hint(swarm: Swarm | None) -> str:
    if swarm is not None:
        # Imported late, so that `swarm --help` does not wait for it.
        from swarm_consensus.core.radio.link.search import describe_reach, described

        network = swarm.network
        return (
            f'the robots must use {described(network)} with {describe_reach(network)} too; '
            f'`swarm doctor {swarm.file}` looks for the cause'
        )
    reach = os.environ.get('ROS_AUTOMATIC_DISCOVERY_RANGE') or 'SUBNET'
    fix = 'give the swarm.yaml of the robots'
    if reach.upper() == 'LOCALHOST' and not os.environ.get('ROS_STATIC_PEERS'):
        reach += ' (only this machine)'
        fix += ', or set SUBNET'
    return (
        f'ROS_DOMAIN_ID is {os.environ.get("ROS_DOMAIN_ID") or 0} and '
        f'ROS_AUTOMATIC_DISCOVERY_RANGE is {reach}: {fix}; `swarm doctor` looks for the cause'
    )


def warn_of_silence(
    heard: Callable[[], object], topics: str, swarm: Swarm | None = None
) -> threading.Timer:
    """
    Start a timer that warns if nothing is received; the caller must cancel it.

    :param heard: returns whether anything was received.
    :param topics: topics that the verb subscribes to.
    :param swarm: as for `silence_hint`.
    """

    def warn_unless_heard() -> None:
        if not heard():
            text = f'no robot is heard on {topics}; {silence_hint(swarm)}'
            print(text, file=sys.stderr, flush=True)

    timer = threading.Timer(SILENCE_S, warn_unless_heard)
    timer.daemon = True
    timer.start()
    return timer
