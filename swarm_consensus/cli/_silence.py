"""What the verbs that listen say where nobody is heard: an empty file must not be a surprise."""

from __future__ import annotations

from collections.abc import Callable
import os
import sys
import threading

SILENCE_S = 5.0


def warn_of_silence(heard: Callable[[], object], topics: str) -> threading.Timer:
    """
    Say after a while that nothing is heard, and where it was listened; to be cancelled at the end.

    :param heard: gives whether anything was.
    :param topics: on which the verb listens.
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
