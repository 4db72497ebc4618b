"""Reports the members of this swarm whose frames have another wire version, and are ignored."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.health.finding_kinds import RELEASE_DIFFERS
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.values.events import FrameArrived
from swarm_consensus.core.radio.wire.frame import VERSION, FrameHeader
from swarm_consensus.core.radio.wire.hashes import same_swarm, swarm_hash
from swarm_consensus.core.storage.folder import is_valid_name

# Without keys, any sender can invent names.
SENDERS_MAX = 128
# A sender is reported for this long after its last frame.
REPORT_NS = 30 * SECOND
# The signature of a known sender is checked at most this often.
CHECK_NS = SECOND

UPDATE_FIX = 'stop all robots and stations, update all to one release, then start all'


def other_release_text(version: int) -> str:
    """Describe the release of a sender with another wire version."""
    age = 'an older' if version < VERSION else 'a newer'
    return f'{age} release (wire version {version}, here {VERSION})'


class OtherReleases(Feature):
    """
    Runtime feature that reports `release-differs`.

    :param is_authentic: returns whether the sender of a frame has signed it; True without keys.
    """

    def __init__(
        self, swarm: str, is_authentic: Callable[[FrameHeader, bytes, bytes], bool]
    ) -> None:
        self._swarm = swarm_hash(swarm)
        self._is_authentic = is_authentic
        # The wire version of each sender, and when it was heard; the most recent is last.
        self._senders: dict[str, tuple[int, int]] = {}

    def on_frame(self, frame: FrameArrived, now_ns: int) -> None:
        """Record a frame of another wire version, if it is for any generation of this swarm."""
        header = frame.header
        known = self._senders.get(header.sender)
        if known is not None and now_ns - known[1] < CHECK_NS:
            return
        if not same_swarm(header.swarm, self._swarm) or not is_valid_name(header.sender):
            return
        if not self._is_authentic(header, frame.batch, frame.signature):
            return
        self.forget(header.sender)
        self._senders[header.sender] = header.version, now_ns
        if len(self._senders) > SENDERS_MAX:
            del self._senders[next(iter(self._senders))]

    def forget(self, sender: str) -> None:
        """Stop reporting a sender, because it has been updated."""
        self._senders.pop(sender, None)

    def findings(self, now_ns: int) -> Iterable[Finding]:
        """Yield one finding for each other wire version that was heard recently."""
        by_version: dict[int, list[str]] = {}
        for sender, (version, heard_ns) in sorted(self._senders.items()):
            if now_ns - heard_ns > REPORT_NS:
                self.forget(sender)
            else:
                by_version.setdefault(version, []).append(sender)
        for version, senders in by_version.items():
            runs, receives = ('runs', 'it') if len(senders) == 1 else ('run', 'them')
            yield RELEASE_DIFFERS.finding(
                f'{listed(senders)} {runs} {other_release_text(version)}: the frames are ignored, '
                f'and no decision or stop reaches {receives}',
                UPDATE_FIX,
                Severity.ERROR,
            )
