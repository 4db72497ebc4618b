"""Dispatches each local request to the feature that handles it."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from swarm_consensus.core.loop.interface.feature_loader import FeatureSet
from swarm_consensus.core.loop.values.events import Input, Output
from swarm_consensus.core.loop.values.feature_values import FeatureInput
from swarm_consensus.core.members.admission import Admission
from swarm_consensus.core.members.peer_tracker import PeerTracker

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
        features: FeatureSet,
        admission: Admission,
        members: PeerTracker,
    ) -> None:
        self._admission = admission
        self._members = members
        self._handlers = dict(own)
        self._at_boot = set(own)
        self._features = features
        self._queued: list[Input] = []

    def dispatch(self, request: Input, now_ns: int, outputs: list[Output]) -> None:
        """Dispatch, refuse or queue a request."""
        kind = type(request)
        handle = self._handlers.get(kind) or self._find_handler(kind)
        reason = self._admission.exclusion_reason
        if (
            reason
            and isinstance(request, FeatureInput)
            and (refused := request.refused_without_log(reason))
        ):
            outputs.append(refused)
        elif self._members.name_claim.probing and kind not in self._at_boot:
            self._queued.append(request)
        elif handle is not None:
            handle(request, now_ns, outputs)

    def _find_handler(self, kind: type[Any]) -> Handler | None:
        """Find the handler for the first request of a type; None if this robot has none."""
        found = self._features.load_for_request(kind)
        if found is None:
            return None
        feature, at_boot = found
        if at_boot:
            self._at_boot.add(kind)
        return self._handlers.setdefault(kind, feature.handle)

    def dispatch_queued(self, now_ns: int, outputs: list[Output]) -> None:
        """Dispatch the requests queued during the name probe."""
        waiting = self._queued
        self._queued = []
        for request in waiting:
            self.dispatch(request, now_ns, outputs)
