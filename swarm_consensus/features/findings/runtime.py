"""Proposes acknowledgements to the log."""

from __future__ import annotations

from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.features import Feature
from swarm_consensus.core.runtime.findings import ACKNOWLEDGED_PREFIX, FeatureFindings, acknowledged
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.features.findings.messages import AcknowledgeRequest
from swarm_consensus.features.keyvalue.messages import KeyValueRequest
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.features.keyvalue.runtime import KEY_VALUE


class Acknowledgements(Feature):
    """Stores the number of the last acknowledged event of a finding."""

    def __init__(self, core: Core) -> None:
        self._core = core

    def handle(self, request: AcknowledgeRequest, now_ns: int, outputs: list[Output]) -> None:
        """Propose the change. Events that this robot does not know cannot be acknowledged."""
        core, code, refusal = self._core, request.code, ''
        found = core.shared(FeatureFindings).current(now_ns, fresh=True)
        newest = {each.code: each.event for each in found if each.event}
        if request.request_id and core.state.knows(request.request_id):
            pass  # A retry gets the original's outcome, although that has cleared the finding.
        elif code not in newest:
            known = ', '.join(sorted(newest)) or 'none'
            refusal = f"no finding '{code[:64]}' can be acknowledged; those that can: {known}"
        elif request.event > newest[code]:
            refusal = f'the newest event of {code} on this robot is {newest[code]}'
        elif 0 < request.event <= acknowledged(core.state, code):
            refusal = f'event {request.event} is already acknowledged; {code} has newer events'
        put = Put(ACKNOWLEDGED_PREFIX + code, b'%d' % (request.event or newest.get(code, 0)))
        change = KeyValueRequest(request.key, put, request.request_id, request.timeout_ns)
        core.proposals.request(KEY_VALUE, change, now_ns, outputs, refusal)
