"""Proposes acknowledgements to the log."""

from __future__ import annotations

from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.interface.findings import (
    FeatureFindings,
    acknowledged,
    acknowledged_key,
)
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.admin.findings.messages import AcknowledgeRequest
from swarm_consensus.features.keyvalue.messages import KeyValueRequest
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.features.keyvalue.runtime import KEY_VALUE

# A refusal quotes at most this much of an unknown code.
QUOTED_CHARACTERS_MAX = 64


class Acknowledgements(Feature):
    """Stores the number of the last acknowledged event of a finding."""

    def __init__(self, core: Core) -> None:
        self._core = core

    def handle(self, request: AcknowledgeRequest, now_ns: int, outputs: list[Output]) -> None:
        """Propose the change. Events that this robot does not know cannot be acknowledged."""
        findings = self._core.shared(FeatureFindings).current(now_ns, fresh=True)
        newest_events = {each.code: each.event for each in findings if each.event}
        refusal = self._refusal(request, newest_events)
        event = request.event or newest_events.get(request.code, 0)
        is_own = any(each.code == request.code and not each.shared for each in findings)
        key = acknowledged_key(request.code, self._core.config.robot if is_own else '')
        put = Put(key, b'%d' % event)
        change = KeyValueRequest(request.key, put, request.request_id, request.timeout_ns)
        self._core.proposals.request(KEY_VALUE, change, now_ns, outputs, refusal)

    def _refusal(self, request: AcknowledgeRequest, newest_events: dict[str, int]) -> str:
        """Return why a request is refused, or '' if it is valid."""
        state = self._core.state
        code = request.code
        if request.request_id and state.is_duplicate(request.request_id):
            # A retry gets the original's outcome, although the original has cleared the finding.
            return ''
        if code not in newest_events:
            quoted = code[:QUOTED_CHARACTERS_MAX]
            known = ', '.join(sorted(newest_events)) or 'none'
            return f"no finding '{quoted}' can be acknowledged; those that can: {known}"
        if request.event > newest_events[code]:
            return f'the newest event of {code} on this robot is {newest_events[code]}'
        if 0 < request.event <= acknowledged(state.keyvalue, code):
            return f'event {request.event} is already acknowledged; {code} has newer events'
        return ''
