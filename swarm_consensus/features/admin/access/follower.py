"""Keeps the keyring of a station up to date. A station stores nothing, and asks at each start."""

from __future__ import annotations

from functools import partial

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import FrameArrived, Notice, Output
from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.features.admin.access.history.gossip import KeyGossip
from swarm_consensus.features.admin.access.history.key_history import KeyHistory
from swarm_consensus.features.admin.access.history.messages import KeyNews
from swarm_consensus.features.admin.access.messages import KeyChangeAnnounced
from swarm_consensus.features.admin.access.overheard import NewsReader, sent_by_robot

# Robots broadcast each change, so asking only repairs losses. A station that cannot verify a change
# asks rarely, since each robot would repeat it every time.
ASK_NS, STUCK_NS = SECOND, 30 * SECOND


class KeyFollower:
    """
    Takes the changes of keys that robots broadcast, and asks for those that it lacks.

    :ivar due_ns: time of the next question.
    """

    def __init__(self, swarm: str, station: str, keyring: Keyring, now_ns: int) -> None:
        self._history = KeyHistory(swarm, keyring)
        self._gossip = KeyGossip(station, self._history)
        self._reader = NewsReader()
        self._problem = ''
        # The highest count that each robot has broadcast, and the outputs that are not taken yet.
        self._counts: dict[str, int] = {}
        self._announced: list[Output] = []
        self.due_ns = now_ns

    def overhear(self, frame: FrameArrived, now_ns: int) -> None:
        """Process a frame of this swarm that is not addressed to the station."""
        history, sender = self._history, frame.header.sender
        for news in self._reader.read(frame):
            is_new = news.count > self._counts.get(sender, 0)
            if news.count <= history.count and not is_new:
                continue
            if sent_by_robot(frame, history.keyring):
                self._gossip.receive(sender, frame.header.incarnation, news)
                if is_new:
                    self._counts[sender] = news.count
                    self._announced.append(KeyChangeAnnounced(sender, news.head))
            else:
                self._gossip.receive_unproven(news, now_ns, partial(sent_by_robot, frame))

    def question(self, now_ns: int, outputs: list[Output]) -> KeyNews | None:
        """Append the pending outputs, and return the message to broadcast, if one is due."""
        history = self._history
        outputs += self._announced
        self._announced.clear()
        if now_ns < self.due_ns:
            return None
        if history.problem not in ('', self._problem):
            outputs.append(Notice(history.problem, error=True))
        self._problem = history.problem
        self.due_ns = now_ns + (STUCK_NS if self._problem else ASK_NS)
        return KeyNews(history.count, history.head)
