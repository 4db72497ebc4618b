"""Collects the findings of the features, and reads which past events are acknowledged."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from typing import TypeVar

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.log.state.replicated import KeyValueStore
from swarm_consensus.core.loop.interface.features import Feature

KeyT = TypeVar('KeyT', bound=Hashable)

PERIOD_NS = 2 * SECOND
# The key of a code holds the number of its last acknowledged event.
ACKNOWLEDGED_PREFIX = 'swarm_consensus/acknowledged/'


def acknowledged_key(code: str, robot: str = '') -> str:
    """Return the key of an acknowledgement; name the robot unless the finding is shared."""
    return ACKNOWLEDGED_PREFIX + (f'{code}/{robot}' if robot else code)


def acknowledged(store: KeyValueStore, code: str, robot: str = '') -> int:
    """Return the last acknowledged `Finding.event` of a code, or 0."""
    item = store.get(acknowledged_key(code, robot))
    return int(item.value) if item is not None and item.value.isdigit() else 0


def first_seen(before: dict[KeyT, int], keys: Iterable[KeyT], now_ns: int) -> dict[KeyT, int]:
    """Return since when each key has been present in consecutive calls, given the last result."""
    return {key: before.get(key, now_ns) for key in keys}


def and_more(count: int, noun: str) -> str:
    """Return the end of a text that describes one of `count` things."""
    return f' (and {count - 1} more {noun}{"s" * (count > 2)})' if count > 1 else ''


class FeatureFindings:
    """The results of `Feature.findings`, cached for `PERIOD_NS`; get it from `Core.shared`."""

    def __init__(self) -> None:
        self._features: Sequence[Feature] = ()
        self._cached: list[Finding] = []
        self._due_ns = 0

    def collect_from(self, features: Sequence[Feature]) -> None:
        """Follow a live list of features, which exists only after `Core`."""
        self._features = features

    def current(self, now_ns: int, *, fresh: bool = False) -> Sequence[Finding]:
        """Return the findings; `fresh` bypasses the cache."""
        if fresh or now_ns >= self._due_ns:
            self._due_ns = now_ns + PERIOD_NS
            self._cached = [
                finding for feature in self._features for finding in feature.findings(now_ns)
            ]
        return self._cached
