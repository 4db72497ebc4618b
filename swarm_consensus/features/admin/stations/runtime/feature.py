"""The calls of stations in a robot's loop."""

from __future__ import annotations

from collections.abc import Mapping

from swarm_consensus.core.base.reasons import KEY_REVOKED, WRONG_KEY
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature, ticks_until
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.radio.guard import NAME_CHARACTERS_MAX, FrameVerdict, Receipt
from swarm_consensus.core.radio.pacing.budget import TokenBucket
from swarm_consensus.core.radio.wire.frame import FrameHeader
from swarm_consensus.features.admin.access.history.messages import KeyNews
from swarm_consensus.features.admin.stations.messages import CallItem, EndCall
from swarm_consensus.features.admin.stations.protocol.callee import Callee, spend
from swarm_consensus.features.admin.stations.protocol.messages import KeyRejected
from swarm_consensus.features.admin.stations.protocol.session import class_of, traffic_class

# Anybody can cause a rejection, so these limits hold for all names together.
REJECTIONS_PER_SECOND = 2
NOTICE_PERIOD_NS = 10 * SECOND
_BAD_KEY = (FrameVerdict.STRANGER, FrameVerdict.FORGED)


class StationsFeature(Feature):
    """Passes the frames of stations to the `Callee`, and ends the calls of revoked keys."""

    def __init__(self, core: Core) -> None:
        self._callee = Callee(core.boot.nonce, core.boot.time_ns)
        self._sender = core.sender
        self._keyring = core.credentials.keyring
        self._tick_ns = core.config.tick_ns
        # The key with which each station has signed, and the keyring's version at the last check.
        self._keys: dict[str, bytes | None] = {}
        self._keys_version = -1
        self._rejections = TokenBucket(
            REJECTIONS_PER_SECOND, REJECTIONS_PER_SECOND, core.boot.time_ns
        )
        self._notice_ns = core.boot.time_ns

    def handle(self, request: CallItem | EndCall, now_ns: int, outputs: list[Output]) -> None:
        """Queue an item or the end of a call."""
        if isinstance(request, CallItem):
            self._callee.item(request)
        else:
            self._callee.end(request)

    def on_station_frame(
        self, header: FrameHeader, receipt: Receipt[object], now_ns: int, outputs: list[Output]
    ) -> None:
        """Process the messages of a station, or report why its frame was rejected."""
        if receipt.verdict in _BAD_KEY:
            self._reject(header, now_ns, outputs)
        if receipt.messages and self._keyring is not None:
            self._follow_keys()
            self._keys[header.sender] = self._keyring.key(header.sender)
        for message in receipt.messages:
            if type(message) is not KeyNews:
                self._callee.receive(header.sender, message, now_ns)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Send what is due, and report the calls that were opened or closed."""
        callee = self._callee
        self._follow_keys()
        for station, message in callee.take(now_ns, self._held()):
            self._sender.offer_to_station(message, station, class_of(message))
        outputs += callee.events
        callee.events.clear()

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the number of ticks until data must be sent or a lease lapses."""
        return ticks_until(self._callee.due_ns(now_ns, self._held()), now_ns, self._tick_ns)

    def dropped(self) -> Mapping[str, int]:
        """Return the number of refused frames, sessions and calls by reason."""
        return {f'STATION_{reason}': count for reason, count in self._callee.refused.items()}

    def _held(self) -> list[bool]:
        """Return the lanes, by urgency, whose last messages still wait for the byte budget."""
        if not self._sender.budgeted:
            return []
        return [
            each for each in (True, False) if self._sender.has_queued_calls(traffic_class(each))
        ]

    def _follow_keys(self) -> None:
        """End the sessions of each station whose key was revoked or replaced."""
        keyring = self._keyring
        if keyring is None or keyring.version == self._keys_version:
            return
        self._keys_version = keyring.version
        for name, key in tuple(self._keys.items()):
            if keyring.key(name) != key or not keyring.is_station(name):
                del self._keys[name]
                self._callee.expel(name, KEY_REVOKED.format(name=name))

    def _reject(self, header: FrameHeader, now_ns: int, outputs: list[Output]) -> None:
        name, keyring = header.sender, self._keyring
        if keyring is None or not 0 < len(name) <= NAME_CHARACTERS_MAX or not name.isprintable():
            self._callee.refused['INVALID_NAME'] += 1
            return
        if keyring.key(name) is not None:
            counter = 'WRONG_KEY'
            reason = WRONG_KEY.format(name=name)
        else:
            counter = 'REVOKED_KEY' if keyring.is_revoked(name) else 'UNKNOWN_KEY'
            reason = keyring.refusal(name, '')
        self._callee.refused[counter] += 1
        if spend(self._rejections, now_ns):
            message = KeyRejected(header.nonce, reason)
            self._sender.offer_to_station(message, name, class_of(message), clear=True)
        if now_ns >= self._notice_ns:
            self._notice_ns = now_ns + NOTICE_PERIOD_NS
            outputs.append(Notice(f'a station is refused: {reason}', warning=True))
