"""Warning for listening verbs that receive nothing, so that empty output is no surprise."""

from __future__ import annotations

from collections.abc import Callable
import os
import sys
import threading

SILENCE_S = 5.0


def warn_of_silence(heard: Callable[[], object], topics: str) -> threading.Timer:
    """
    Start a timer that warns if nothing is received; the caller must cancel it.

    :param heard: returns whether anything was received.
    :param topics: topics that the verb subscribes to.
    """

    def look() -> None:
        if not heard():
            domain = os.environ.get('ROS_DOMAIN_ID') or '0'
            reach = os.environ.get('ROS_AUTOMATIC_DISCOVERY_RANGE')
            print(
                f'no robot is heard on {topics}, on ROS_DOMAIN_ID {domain} with '
                f'ROS_AUTOMATIC_DISCOVERY_RANGE {reach}; both must be those of the robots '
                '(LOCALHOST: on this machine alone)',
                file=sys.stderr,
                flush=True,
            )

    timer = threading.Timer(SILENCE_S, look)
    timer.daemon = True
    timer.start()
    return timer
