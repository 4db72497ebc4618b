"""The loop of a station: opens calls at robots, and reports which robots accept them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from random import Random

from swarm_consensus.core.base.reasons import OTHER_KEYS, ROBOT_KEY_REVOKED
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.events import FrameArrived, FrameUnreadable, Input, Output
from swarm_consensus.core.loop.values.ports import Clock, Transport
from swarm_consensus.core.members.comparison.releases import UPDATE_FIX, other_release_text
from swarm_consensus.core.radio.framer import Framer
from swarm_consensus.core.radio.guard import FrameVerdict, Guard
from swarm_consensus.core.radio.keys.key_requests import Decryptor
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import (
    DIRECT_MARK,
    STATION_INCARNATION,
    VERSION,
    Frame,
    FrameCounters,
    FrameHeader,
    TrafficClass,
)
from swarm_consensus.core.radio.wire.hashes import recovery_hash, same_swarm, swarm_hash
from swarm_consensus.features.admin.access.follower import KeyFollower
from swarm_consensus.features.admin.stations.messages import AbandonCall, OpenCall
from swarm_consensus.features.admin.stations.protocol.caller import ALL_ROBOTS, Caller, Request
from swarm_consensus.features.admin.stations.protocol.messages import KeyRejected
from swarm_consensus.features.admin.stations.protocol.session import class_of


@value
class StationConfig:
    """
    Settings of a station's runtime.

    :param name: name of the station, and of its key. Several processes may share it.
    :param robots: the robots that swarm.yaml lists.
    :param guests_max: maximum number of other robots; 0 unless membership is open.
    :param frame_bytes_max: `frame_bytes_max` of the robots.
    """

    name: str
    swarm: str
    robots: tuple[str, ...]
    guests_max: int = 0
    frame_bytes_max: int = 60_000


class StationRuntime:
    """
    The runtime of one station process; a `Steppable` without storage.

    :param random: random generator, seeded differently for every process.
    :param keys: the station's keys; None if the swarm has no keys.
    :ivar keyring: the keys against which frames of robots are checked; None without keys.
    :ivar counters: statistics of the frames from and to this station.
    :raises ValueError: the station has the name of a robot.
    """

    disk = None

    def __init__(
        self,
        config: StationConfig,
        *,
        clock: Clock,
        transport: Transport,
        random: Random,
        keys: Keys | None = None,
    ) -> None:
        self.keyring = keyring = None if keys is None else keys.keyring()
        if config.name in config.robots or (keyring and keyring.is_robot(config.name)):
            raise ValueError(
                f'"{config.name}" is a robot; a station needs a name and key of its own'
            )
        signer = verifier = macs = cipher = None
        if keys is not None and keyring is not None:
            signer, verifier, macs, cipher = keys.authentication(keyring)
        self.counters = FrameCounters()
        self._config = config
        self._clock = clock
        self._transport = transport
        self._address = DIRECT_MARK + config.name
        self._swarm = swarm = swarm_hash(config.swarm)
        self._recovery = recovery_hash(config.swarm)
        nonce = random.getrandbits(63)
        self._framer = Framer(
            config.name, swarm, STATION_INCARNATION, nonce, signer, self.counters, macs, cipher
        )
        self._decryptor = None
        if cipher is not None:
            self._decryptor = Decryptor(cipher, self._send_key_frame, self.counters)
        self._guard: Guard[object] = Guard(
            robot=config.name,
            nonce=nonce,
            swarm=swarm,
            robots=config.robots,
            codec=MESSAGES,
            frame_bytes_max=config.frame_bytes_max,
            counters=self.counters,
            verifier=verifier,
            guests_max=config.guests_max,
            macs=macs,
        )
        self._caller = Caller(config.robots, config.guests_max, random, clock.now_ns())
        # Guests for which the guard keeps replay state.
        self._guests: set[str] = set()
        self._follower = keyring and KeyFollower(config.swarm, config.name, keyring, clock.now_ns())

    def step(self, inputs: Sequence[Input]) -> list[Output]:
        """Process the inputs, run all due work and return the outputs."""
        now_ns, caller = self._clock.now_ns(), self._caller
        for item in inputs:
            if type(item) is FrameArrived:
                self._frame(item, now_ns)
            elif type(item) is OpenCall:
                caller.open(item)
            elif type(item) is AbandonCall:
                caller.cancel(item.call)
            elif type(item) is FrameUnreadable:
                self._guard.count_unreadable(item.size)
        self._send(caller.take(now_ns))
        for guest in [each for each in self._guests if not caller.knows(each)]:
            self._guests.remove(guest)
            self._guard.forget(guest)
        outputs: list[Output] = [*caller.events]
        caller.events.clear()
        if self._follower and (question := self._follower.question(now_ns, outputs)):
            batch = MESSAGES.encode_batch((question,))
            self._transport.send([self._framer.frame(TrafficClass.BULK, '', batch, clear=True)])
        return outputs

    def sleep_ns(self) -> int:
        """Return how long the runtime can sleep if no input arrives."""
        due_ns = self._caller.due_ns
        if self._follower:
            due_ns = min(due_ns, self._follower.due_ns)
        return min(SECOND, max(0, due_ns - self._clock.now_ns()))

    def flush(self) -> None:
        """Do nothing: a station holds no messages back."""

    def send_keepalive(self) -> None:
        """Do nothing: a station never waits for a disk."""

    def announce_shutdown(self) -> None:
        """End all sessions, so that the robots stop their streams before the leases lapse."""
        self._send(self._caller.leave())

    def close(self) -> None:
        """Do nothing: a station has no storage."""

    def _send(self, requests: Iterable[tuple[str, Request]]) -> None:
        frames = [
            self._framer.frame(
                class_of(message),
                '' if robot == ALL_ROBOTS else DIRECT_MARK + robot,
                MESSAGES.encode_batch((message,)),
                # The search for guests holds only a random number and a clock.
                clear=robot == ALL_ROBOTS,
            )
            for robot, message in requests
        ]
        if frames:
            self._transport.send(frames)

    def _send_key_frame(self, to: str, batch: bytes, seal: bytes) -> None:
        self._transport.send([self._framer.key_frame(to, batch, seal)])

    def _frame(self, frame: FrameArrived, now_ns: int) -> None:
        header, caller = frame.header, self._caller
        if header.version != VERSION and same_swarm(header.swarm, self._swarm):
            reason = f'it runs {other_release_text(header.version)}; {UPDATE_FIX}'
            caller.explain(header.sender, reason, now_ns)
            return
        if header.to != self._address:
            self._overheard(header, now_ns)
            if self._follower and same_swarm(header.swarm, self._swarm):
                self._follower.overhear(frame, now_ns)
            return
        received = Frame(header, frame.batch, frame.signature)
        if self._decryptor is None:
            self._check(received, now_ns)
            return
        for decrypted, _ in self._decryptor.receive(received, now_ns):
            self._check(decrypted, now_ns)

    def _check(self, frame: Frame, now_ns: int) -> None:
        """Pass the messages of a robot's frame to the caller, or explain why it was dropped."""
        header, caller = frame.header, self._caller
        receipt = self._guard.receive(*frame)
        if self.keyring and self.keyring.is_revoked(header.sender):
            caller.explain(header.sender, ROBOT_KEY_REVOKED, now_ns)
        elif receipt.verdict is FrameVerdict.FORGED:
            caller.explain(header.sender, OTHER_KEYS, now_ns)
        if receipt.verdict is FrameVerdict.ACCEPTED and header.sender not in self._guard.robots:
            self._guests.add(header.sender)
        for message in receipt.messages:
            if type(message) is not KeyRejected:
                caller.receive(header.sender, header.incarnation, message, now_ns)
            elif message.nonce == self._framer.nonce:
                caller.explain(header.sender, message.reason, now_ns)

    def _overheard(self, header: FrameHeader, now_ns: int) -> None:
        """Look at the header of a frame between robots, which can explain a robot's silence."""
        if not same_swarm(header.swarm, self._swarm) and header.swarm != self._recovery:
            reason = f'a robot of that name is in a swarm that is not named "{self._config.swarm}"'
            self._caller.explain(header.sender, reason, now_ns, weak=True)
