"""Decrypts the frames of a swarm with keys, for verbs that only listen."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
import secrets

from swarm_consensus.core.base.units import MICROSECOND, SECOND
from swarm_consensus.core.loop.values.events import FrameArrived
from swarm_consensus.core.radio.framer import Framer
from swarm_consensus.core.radio.keys.key_files import key_file, load_keys, own_key_names
from swarm_consensus.core.radio.keys.key_requests import Decryptor
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.wire.frame import (
    STATION_INCARNATION,
    Frame,
    FrameCounters,
    is_encrypted,
)
from swarm_consensus.core.radio.wire.hashes import same_swarm, swarm_hash
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.admin.access.identity import members_of, roles_of

# A request and its answer reach every robot, so the requests are this far apart for each robot.
REQUEST_GAP_NS = 400 * MICROSECOND
# A robot answers within a round trip, once the link is connected.
ANSWER_NS = 4 * SECOND


def reading_keys(swarm: Swarm, only: str = '') -> Keys | None:
    """
    Return the keys of a member on this machine that may read the frames between robots, or None.

    :param only: the member to use; '' tries each one that has its key here.
    :raises KeysError: a key file is invalid.
    """
    folder = Path(swarm.keys_folder)
    robots = [robot.name for robot in swarm.robots]
    local_robots = [name for name in robots if (folder / key_file(name)).exists()]
    for name in (only,) if only else (*local_robots, *own_key_names(folder)):
        keys = load_keys(folder, swarm.name, name, robots, members_of(swarm), roles_of(swarm))
        if keys.authentication(keys.keyring()).cipher.is_reader(name):
            return keys
    return None


class FrameListener:
    """Requests the frame key of each robot that it hears, and decrypts that robot's frames."""

    def __init__(self, swarm: str, keys: Keys) -> None:
        self._keyring = keys.keyring()
        self._swarm = swarm_hash(swarm)
        counters = FrameCounters()
        nonce = secrets.randbits(63)
        self._framer = Framer(keys.robot, self._swarm, STATION_INCARNATION, nonce, None, counters)
        cipher = keys.authentication(self._keyring).cipher
        self._decryptor = Decryptor(cipher, self._queue_request, counters, listens=True)
        self._requests: dict[str, Frame] = {}
        self._request_at_ns = 0
        # The time of the first request to each robot that has not answered.
        self._asked_ns: dict[str, int] = {}

    def decrypt(self, frames: Iterable[FrameArrived], now_ns: int) -> list[FrameArrived]:
        """Return the frames that no longer wait for a key; calls of stations stay encrypted."""
        ready: list[FrameArrived] = []
        for frame in frames:
            if not same_swarm(frame.header.swarm, self._swarm):
                ready.append(frame)
                continue
            received = Frame(frame.header, frame.batch, frame.signature)
            for each, _ in self._decryptor.receive(received, now_ns):
                ready.append(FrameArrived(*each))
                if is_encrypted(frame.signature) and not is_encrypted(each.signature):
                    self._asked_ns.pop(each.header.sender, None)
        return ready

    def due_requests(self, now_ns: int) -> list[Frame]:
        """Return the requests to send now."""
        if not self._requests or now_ns < self._request_at_ns:
            return []
        self._request_at_ns = now_ns + REQUEST_GAP_NS * len(self._keyring.holders)
        robot = next(iter(self._requests))
        self._asked_ns.setdefault(robot, now_ns)
        return [self._requests.pop(robot)]

    def unanswered(self, now_ns: int) -> list[str]:
        """Return the robots that were heard, and have not sent their key in time."""
        return sorted(name for name, at_ns in self._asked_ns.items() if now_ns - at_ns > ANSWER_NS)

    def _queue_request(self, to: str, batch: bytes, seal: bytes) -> None:
        self._requests[to] = self._framer.key_frame(to, batch, seal)
