"""Dispatches each local request to the feature that handles it."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from swarm_consensus.core.membership.admission import Admission, refusal
from swarm_consensus.core.membership.peer_tracker import PeerTracker
from swarm_consensus.core.runtime.events import Input, Output
from swarm_consensus.core.runtime.features import Feature

# Arguments: the request, the time in ns, and the list for immediate outputs.
Handler = Callable[[Any, int, list[Output]], None]


class RequestDispatcher:
    """
    Entry point for a robot's local requests.

    Requests are queued while the robot probes its name.

    :param own: handlers for inputs that belong to no feature; these are never queued.
    """

    def __init__(
        self,
        own: Mapping[type[Any], Handler],
        features: Iterable[Feature],
        admission: Admission,
        members: PeerTracker,
    ) -> None:
        self._admission = admission
        self._members = members
        self._handlers = dict(own)
        self._at_boot = set(own)
        for feature in features:
            taken = (*feature.requests, *feature.requests_at_boot)
            self._handlers.update(dict.fromkeys(taken, feature.handle))
            self._at_boot.update(feature.requests_at_boot)
        self._waiting: list[Input] = []

    def take(self, request: Input, now_ns: int, outputs: list[Output]) -> None:
        """Dispatch, refuse or queue a request."""
        if self._admission.outside and (refused := refusal(request, self._admission.outside)):
            outputs.append(refused)
        elif self._members.probing and type(request) not in self._at_boot:
            self._waiting.append(request)
        elif (handle := self._handlers.get(type(request))) is not None:
            handle(request, now_ns, outputs)

    def take_waiting(self, now_ns: int, outputs: list[Output]) -> None:
        """Dispatch the requests queued during the name probe."""
        waiting, self._waiting = self._waiting, []
        for request in waiting:
            self.take(request, now_ns, outputs)
