"""
A program on the link that makes requests for which it has no right.

It speaks the protocol of stations. A robot offers no session to a sender without a valid key, so
such a sender could not even phrase a call. This program therefore borrows an operator's session
and changes only the sender and key of the frames that carry calls: a robot that skipped the check
of keys would execute them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
import itertools
from pathlib import Path
from random import SystemRandom
import time
from typing import Any

from rclpy.serialization import deserialize_message, serialize_message

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.loop.driver import STEP_INPUTS_MAX, MonotonicClock
from swarm_consensus.core.loop.values.events import FrameArrived, Input
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.keys.signing import Signer
from swarm_consensus.core.radio.link.port import FrameLink, open_link
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import Frame
from swarm_consensus.core.settings.network_parameters import link_parameters
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.admin.stations.endpoints import endpoints
from swarm_consensus.features.admin.stations.messages import (
    CallEnded,
    CallStatus,
    ItemArrived,
    OpenCall,
    RobotHeard,
    RobotLost,
)
from swarm_consensus.features.admin.stations.runtime.station import StationConfig, StationRuntime
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until

# The fields of each request, by the key of its service.
Requests = Mapping[str, Mapping[str, Any]]
# The name under which frames are sent, and the private key that signs them; None for no signature.
Disguise = tuple[str, bytes | None]

ENDPOINTS = {each.key: each for each in endpoints((), {}).values()}
# How long a disguised call is repeated.
DISGUISED_S = 0.5


def disguised(frame: Frame, disguise: Disguise) -> Frame:
    """Return a frame with another sender and signature."""
    name, secret = disguise
    header = replace(frame.header, sender=name)
    return Frame(header, frame.batch, Signer(secret).sign(header, frame.batch) if secret else b'')


def has_call(frame: Frame) -> bool:
    """Return whether a station's frame carries part of a call."""
    return any(getattr(each, 'piece', None) for each in MESSAGES.decode_batch(frame.batch))


class _Process:
    """One process of a station, which calls one robot and keeps the frames that it sends."""

    def __init__(self, link: FrameLink, config: StationConfig, keys: Keys | None) -> None:
        self.sent: list[Frame] = []
        self.broadcasts: list[Frame] = []
        self.disguise: Disguise | None = None
        self.reachable = False
        self.reason = ''
        self.items: dict[int, bytes] = {}
        self.ended: dict[int, CallEnded] = {}
        self._cipher = keys and keys.authentication(keys.keyring()).cipher
        self._link = link
        self._robot = config.robots[0]
        self._numbers = itertools.count()
        self._inputs: list[Input] = []
        self.runtime = StationRuntime(
            config, clock=MonotonicClock(), transport=self, random=SystemRandom(), keys=keys
        )

    def send(self, frames: Sequence[Frame]) -> None:
        if self.disguise is not None:
            readable = (self._cipher.decrypt_own(each) for each in frames if each.header.to)
            frames = [disguised(each, self.disguise) for each in readable if has_call(each)]
        self.sent += frames
        self._link.send(frames)

    def open(self, key: str, fields: Mapping[str, Any]) -> int:
        endpoint, call = ENDPOINTS[key], next(self._numbers)
        payload = serialize_message(endpoint.load_type().Request(**fields))
        urgent = endpoint.offer.urgent
        self._inputs.append(OpenCall(call, self._robot, endpoint.number, payload, urgent))
        return call

    def step(self, wait_s: float) -> None:
        if not self._inputs:
            self._link.wait(max(0.0, min(wait_s, self.runtime.sleep_ns() * 1e-9)))
        arrived = self._link.take(STEP_INPUTS_MAX)
        frames = (Frame(x.header, x.batch, x.signature) for x in arrived if type(x) is FrameArrived)
        self.broadcasts += [each for each in frames if not each.header.to]
        inputs, self._inputs = [*self._inputs, *arrived], []
        for output in self.runtime.step(inputs):
            if isinstance(output, RobotHeard | RobotLost):
                self.reachable = isinstance(output, RobotHeard)
                self.reason = getattr(output, 'reason', '')
            elif isinstance(output, ItemArrived):
                self.items[output.call] = output.data
            elif isinstance(output, CallEnded):
                self.ended[output.call] = output

    def run_until(self, condition: Callable[[], object]) -> None:
        wait_until(lambda: self.reason, lambda _: condition(), pause=self.step)

    def ask(self, key: str, fields: Mapping[str, Any]) -> Any:
        """Return the response of a service, or the text of its refusal."""
        deadline = time.monotonic() + WAIT_S
        while True:
            self.run_until(lambda: self.reachable)
            call = self.open(key, fields)
            self.run_until(lambda call=call: call in self.ended)
            end = self.ended[call]
            if end.status is CallStatus.OK:
                return deserialize_message(self.items[call], ENDPOINTS[key].load_type().Response)
            # The robot connects to a service when it is first called.
            if end.status is not CallStatus.UNAVAILABLE or time.monotonic() > deadline:
                return f'{end.status.name}: {end.reason}'
            time.sleep(0.1)


class Intruder:
    """
    Calls one robot under several names.

    :param keys: the keys of each name; None for a name that has none.
    :param lender: the operator whose session disguised calls use.
    """

    def __init__(
        self, file: Path, robot: str, keys: Mapping[str, Keys | None], lender: str
    ) -> None:
        swarm = load_swarm(file)
        self._swarm, self._robot, self._keys, self._lender = swarm.name, robot, keys, lender
        values = {'swarm': swarm.name, 'robots': [each.name for each in swarm.robots]}
        values |= link_parameters(swarm.network)
        self._links = {name: open_link(values | {'robot': name}, 'station') for name in keys}

    def close(self) -> None:
        """Leave the link."""
        for link in self._links.values():
            link.destroy()

    def cause(self, name: str) -> str:
        """Return what the robot tells a name whose key it does not accept."""
        with self._process(name) as process:
            process.run_until(lambda: process.reachable or 'key' in process.reason)
            return process.reason

    def ask(self, name: str, requests: Requests) -> tuple[dict[str, Any], list[Frame]]:
        """Return the response or refusal of each request, and the frames that were sent."""
        with self._process(name) as process:
            return {key: process.ask(key, each) for key, each in requests.items()}, [*process.sent]

    def ask_disguised(self, disguise: Disguise, requests: Requests) -> tuple[int, list[Frame]]:
        """Return how many requests got a response, and the frames that carried them."""
        with self._process(self._lender) as process:
            process.run_until(lambda: process.reachable)
            process.sent, process.disguise = [], disguise
            for key, fields in requests.items():
                process.open(key, fields)
            until = time.monotonic() + DISGUISED_S
            process.run_until(lambda: process.sent and time.monotonic() > until)
            process.disguise = None
            return len(process.items), [*process.sent]

    def overhear(self, sender: str) -> Frame:
        """Return a broadcast of a robot."""
        with self._process(self._lender) as process:
            process.run_until(lambda: any(x.header.sender == sender for x in process.broadcasts))
            return next(each for each in process.broadcasts if each.header.sender == sender)

    def repeat(self, frames: Sequence[Frame], count: int, per_second: int) -> None:
        """Send `count` frames, going round the given ones."""
        began = time.monotonic()
        for number, frame in zip(range(count), itertools.cycle(frames)):
            time.sleep(max(0.0, began + number / per_second - time.monotonic()))
            self._links[self._lender].send([frame])

    def flood(self, name: str, requests: Requests, count: int, per_second: int) -> Counter[str]:
        """Make `count` calls, going round the requests; return how many ended with each status."""
        with self._process(name) as process:
            process.run_until(lambda: process.reachable)
            began = time.monotonic()
            for number, (key, fields) in zip(range(count), itertools.cycle(requests.items())):
                while (left_s := began + number / per_second - time.monotonic()) > 0:
                    process.step(left_s)
                process.open(key, fields)
            process.run_until(lambda: len(process.ended) == count)
            return Counter(each.status.name for each in process.ended.values())

    @contextmanager
    def _process(self, name: str) -> Iterator[_Process]:
        self._links[name].discard_received()
        config = StationConfig(name, self._swarm, (self._robot,))
        process = _Process(self._links[name], config, self._keys[name])
        try:
            yield process
        finally:
            process.runtime.announce_shutdown()
