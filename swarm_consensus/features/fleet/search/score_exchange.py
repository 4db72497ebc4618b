"""Exchanges the pages of scores between robots, in the robot's loop."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.decide.protocol.messages import RelayItem
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.features.fleet.search.protocol.scores import ScorePage

NAME = 'search'
CODEC: Codec[ScorePage] = Codec({1: ScorePage})


class ScoreExchange:
    """The newest pages of all robots, this one included."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._pages: dict[tuple[str, int], ScorePage] = {}
        core.carried.listen(NAME, self._take)

    @property
    def pages(self) -> tuple[ScorePage, ...]:
        """The pages, in the same order on all robots."""
        return tuple(self._pages[key] for key in sorted(self._pages))

    def send(self, pages: Iterable[ScorePage]) -> None:
        """Store and send pages of this robot."""
        for page in pages:
            self._pages[self._core.config.robot, page.number] = page
            self._core.carried.put(NAME, str(page.number), CODEC.encode(page))

    def _take(self, item: RelayItem) -> bool:
        try:
            page = CODEC.decode(item.body)
        except MalformedError:
            page = None
        if page is None or item.topic.partition('/')[2] != str(page.number):
            self._core.coordinator.dropped['MALFORMED'] += 1
            return False
        self._pages[item.origin, page.number] = page
        return True
