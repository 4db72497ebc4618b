"""
A switch that simulates a radio: every frame is delayed, and each copy may be lost.

`python radio_switch.py LOSS DELAY SEED REACH DESCRIPTOR...` forwards Ethernet frames between the
given TAP descriptors, one per host. It exits when stdin is closed, so it does not outlive its
parent. It replaces netem, which not every kernel has. It runs as a separate process so that the
test does not affect its timing, and uses only the standard library.
"""

from __future__ import annotations

from collections import deque
from contextlib import suppress
import os
from random import Random
import select
import sys
import time

FRAME_BYTES_MAX = 65_536
# First five bytes of every host's address; the last byte is the host number + 1.
ADDRESS_PREFIX = bytes((2, 0, 0, 0x5C, 0))


def address(host: int) -> bytes:
    """Return the Ethernet address of a host."""
    return ADDRESS_PREFIX + bytes((host + 1,))


class Switch:
    """
    The frames in flight between hosts.

    :param hosts: number of hosts.
    :param loss: probability that each copy is lost, independently.
    :param delay: one-way delay in seconds.
    :param random: random generator for the packet loss.
    :param reach: maximum distance, in hosts along a line, at which they hear each other; None for
        unlimited.
    """

    def __init__(
        self, hosts: int, loss: float, delay: float, random: Random, reach: int | None = None
    ) -> None:
        self._hosts = hosts
        self._reach = hosts if reach is None else reach
        self._loss = loss
        self._delay = delay
        self._random = random
        # All frames have the same delay, so they arrive in the order they were sent.
        self._air: deque[tuple[float, int, bytes]] = deque()

    def send(self, host: int, frame: bytes, now: float) -> None:
        """Queue a frame from a host for its addressee, or for all other hosts."""
        last = frame[5] - 1
        if frame[:5] == ADDRESS_PREFIX and 0 <= last < self._hosts:
            receivers = [last]
        else:
            receivers = [other for other in range(self._hosts) if other != host]
        for receiver in receivers:
            if abs(receiver - host) > self._reach:
                continue
            if self._random.random() >= self._loss:
                self._air.append((now + self._delay, receiver, frame))

    def arrived(self, now: float) -> list[tuple[int, bytes]]:
        """Return (host, frame) for every frame that is due by `now`."""
        arrived = []
        while self._air and self._air[0][0] <= now:
            _, receiver, frame = self._air.popleft()
            arrived.append((receiver, frame))
        return arrived

    def wait(self, now: float) -> float | None:
        """Return the seconds until the next frame arrives, or None if none is in flight."""
        return max(0.0, self._air[0][0] - now) if self._air else None


def run(switch: Switch, descriptors: list[int]) -> None:
    """Forward frames until standard input is closed."""
    hosts = {descriptor: host for host, descriptor in enumerate(descriptors)}
    for descriptor in descriptors:
        os.set_blocking(descriptor, False)
    watched = [*descriptors, sys.stdin.fileno()]
    while True:
        ready, _, _ = select.select(watched, (), (), switch.wait(time.monotonic()))
        if sys.stdin.fileno() in ready:
            return
        now = time.monotonic()
        for descriptor in ready:
            switch.send(hosts[descriptor], os.read(descriptor, FRAME_BYTES_MAX), now)
        for host, frame in switch.arrived(now):
            try:
                os.write(descriptors[host], frame)
            except OSError:
                # The host's queue is full or its interface is down, so the frame is lost.
                continue


def main() -> None:
    """Run the switch with the command line arguments."""
    # Raise the priority to keep the delays accurate on a busy machine.
    with suppress(PermissionError):
        os.nice(-10)
    loss, delay, seed = float(sys.argv[1]), float(sys.argv[2]), int(sys.argv[3])
    reach = int(sys.argv[4])
    descriptors = [int(argument) for argument in sys.argv[5:]]
    run(Switch(len(descriptors), loss, delay, Random(seed), reach), descriptors)


if __name__ == '__main__':
    main()
