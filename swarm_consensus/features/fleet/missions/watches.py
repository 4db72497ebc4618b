"""Lets users and other features follow the changes of missions without loading their engine."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.fleet.missions.messages import (
    MissionNotification,
    MissionView,
    MissionWatchCancelled,
    MissionWatchRequest,
)

WATCHES_MAX = 1024


@dataclass(slots=True)
class MissionObserver:
    """
    Shared through `Core.shared`.

    :param view: returns a mission's state, or None. The first mission loads the engine, which
        sets it.
    :param watches: the mission of each watch, by key; '' watches all missions.
    """

    view: Callable[[str], MissionView | None] = lambda mission: None
    watches: dict[int, str] = field(default_factory=dict)

    def notify(self, missions: Iterable[str], outputs: list[Output]) -> None:
        """Notify the watchers of the changed missions, in the given order."""
        if not self.watches:
            return
        changed = dict.fromkeys(missions)
        for key, mission in tuple(self.watches.items()):
            if not mission:
                outputs += [MissionNotification(key, x) for x in map(self.view, changed) if x]
            elif mission in changed:
                self.notify_one(key, mission, outputs)

    def installed(self, outputs: list[Output]) -> None:
        """Notify the watchers of single missions after a snapshot was installed."""
        for key, mission in tuple(self.watches.items()):
            if mission:
                self.notify_one(key, mission, outputs)

    def notify_one(self, key: int, mission: str, outputs: list[Output]) -> None:
        """Report a mission's state; the watch ends if the mission is closed or unknown."""
        view = self.view(mission)
        outputs.append(MissionNotification(key, view))
        if view is None or view.status.closed:
            self.watches.pop(key, None)


class MissionWatches(Feature):
    """Runtime feature that starts and cancels watches."""

    dormant = True

    def __init__(self, core: Core) -> None:
        self._observer = core.shared(MissionObserver)

    def handle(
        self,
        request: MissionWatchRequest | MissionWatchCancelled,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Start or cancel a watch."""
        watches = self._observer.watches
        if isinstance(request, MissionWatchCancelled):
            watches.pop(request.key, None)
            return
        if len(watches) < WATCHES_MAX:
            watches[request.key] = request.mission
        if request.mission:
            self._observer.notify_one(request.key, request.mission, outputs)
