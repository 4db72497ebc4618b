"""
Bidding settings, and detection of mismatches between robots.

Bids are comparable only if all robots use the same scoring, which a bid does not reveal. Robots
therefore include a hash of their settings in their periodic comparison and exchange the settings if
it differs.
"""

from __future__ import annotations

import hashlib
from typing import NamedTuple

from swarm_consensus.features.fleet.tasks.protocol.allocation.config import BidderConfig, Method
from swarm_consensus.features.fleet.tasks.protocol.allocation.messages import (
    HASH_BYTES,
    TERM_CHARACTERS_MAX,
    Terms,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.scoring import Scoring


class SettingDifference(NamedTuple):
    """A setting on which a peer and this robot differ; a missing value is None."""

    name: str
    theirs: str | None
    own: str | None


class TermsBook:
    """
    This robot's bidding settings and those of peers that differ.

    :ivar own: the local settings, sorted by name.
    """

    def __init__(self, config: BidderConfig, scoring: Scoring, map_digest: str = '') -> None:
        settings = {'method': config.method.value, **scoring.settings()}
        if config.method is Method.GREEDY:
            # Each robot computes the others' bundles here; in CBBA this setting is local.
            settings['bundle_max'] = str(config.bundle_max)
        if map_digest and config.method is not Method.CBBA:
            # Each robot computes the others' distances here; in CBBA they are local.
            settings['distances'] = f'by map {map_digest[:12]}'
        self.own: Terms = tuple(
            [(name, value[:TERM_CHARACTERS_MAX]) for name, value in sorted(settings.items())]
        )
        self.hash = _hash(self.own)
        self._others: dict[str, Terms] = {}

    def is_news(self, robot: str, terms_hash: bytes) -> bool:
        """Record a peer's settings hash; return whether to request its settings."""
        if terms_hash == self.hash:
            self._others.pop(robot, None)
            return False
        known = self._others.get(robot)
        return known is None or _hash(known) != terms_hash

    def put(self, robot: str, terms: Terms) -> None:
        """Record the settings of another robot."""
        if terms == self.own:
            self._others.pop(robot, None)
        else:
            self._others[robot] = terms

    def other_maps(self) -> set[str]:
        """Return the robots that must measure distances like this robot, but do not."""
        own = dict(self.own).get('distances')
        return {name for name, terms in self._others.items() if dict(terms).get('distances') != own}

    def differences(self) -> dict[str, tuple[SettingDifference, ...]]:
        """Return the differing settings by robot, sorted by name."""
        own = dict(self.own)
        found = {}
        for robot, terms in sorted(self._others.items()):
            theirs = dict(terms)
            found[robot] = tuple(
                [
                    SettingDifference(name, theirs.get(name), own.get(name))
                    for name in sorted(own.keys() | theirs.keys())
                    if theirs.get(name) != own.get(name)
                ]
            )
        return found


def _hash(terms: Terms) -> bytes:
    text = ''.join([f'{name}\0{value}\n' for name, value in terms])
    data = text.encode('utf-8', 'surrogatepass')
    return hashlib.blake2b(data, digest_size=HASH_BYTES).digest()
