"""
Key management in consensus_node: services `change_keys` and `list_keys`.

They carry encoded values in the types of the key-value store; docs/wire.md describes the fields.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.base.records import Record
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.radio.wire.errors import KeysError, MalformedError
from swarm_consensus.core.ros.managed import StartError
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.settings.swarm_paths import expanded
from swarm_consensus.features.admin.access.history.changes import CHANGES
from swarm_consensus.features.admin.access.history.merging import merge_histories
from swarm_consensus.features.admin.access.messages import (
    AFTER_DIGITS_MAX,
    ATTESTATION,
    MEMBERS,
    REPORTS,
    KeyAttestationRequest,
    KeyChangeRequest,
    KeyChangeResponse,
    KeyReportRequest,
)
from swarm_consensus.features.admin.access.stored_changes import (
    CHANGES_FILE,
    change_records,
    read_changes_file,
    recorded_changes,
)
from swarm_consensus.msg import KeyValueItem
from swarm_consensus.srv import KeyValue, Range


class KeyServices(NodePart):
    """Node part for key management."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._swarm = context.config.swarm
        self._changes_file = expanded(context.values['keys_folder']) / CHANGES_FILE
        try:
            self._saved = read_changes_file(self._changes_file, self._swarm)
        except KeysError as error:
            raise StartError(str(error)) from None
        self._serve(KeyValue, 'change_keys', self._on_change)
        self._serve(Range, 'list_keys', self._on_list)

    def missing_records(self, stored: Sequence[Record]) -> Sequence[Record]:
        """Return the changes that the key directory has and the storage lacks."""
        copies = {str(self._changes_file): self._saved}
        history = merge_histories(self._swarm, recorded_changes(stored), copies)
        for each in history.added:
            self._node.get_logger().info(f'keys: kept {each}')
        for line in history.warnings():
            self._node.get_logger().error(line)
        return change_records(each.change for each in history.added)

    async def _on_change(
        self, request: KeyValue.Request, response: KeyValue.Response
    ) -> KeyValue.Response:
        try:
            change = CHANGES.decode(bytes(request.value))
        except MalformedError as error:
            answer = KeyChangeResponse(
                0, Status.REFUSED, f'value is not a valid key change: {error}'
            )
        else:
            timeout_ns = duration_ns(request.timeout)
            answer = await self._requests.change(
                lambda key: KeyChangeRequest(key, change, timeout_ns), partial(KeyChangeResponse, 0)
            )
        response.status, response.reason = int(answer.status), answer.reason
        return response

    async def _on_list(self, request: Range.Request, response: Range.Response) -> Range.Response:
        after = request.after or '0'
        response.status = int(Status.REFUSED)
        if not (after.isascii() and after.isdigit()) or len(after) > AFTER_DIGITS_MAX:
            response.reason = '`after` must be the number of a change'
        elif request.key == ATTESTATION:
            signed = await self._ask(lambda key: KeyAttestationRequest(key, int(after)))
            if signed and signed.signature:
                response.status = int(Status.DECIDED)
                response.items = [KeyValueItem(key=request.key, value=signed.signature)]
            else:
                response.reason = f'this robot has no change {after}' if signed else INACTIVE
        elif answer := await self._ask(
            lambda key: KeyReportRequest(key, int(after), request.key == MEMBERS)
        ):
            response.status = int(Status.DECIDED)
            response.items = [KeyValueItem(key=request.key, value=REPORTS.encode(answer.report))]
        else:
            response.reason = INACTIVE
        return response
