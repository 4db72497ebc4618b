"""
The services `tune_policies` and `list_policies`, and the topic `model_calibration`.

The services carry JSON in the types of the key-value store; docs/tuning.md describes the fields.
"""

from __future__ import annotations

from functools import partial

import msgspec
from std_msgs.msg import String

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.ros.convert import refuse
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.features.tuning.messages import (
    CalibrationNotification,
    PolicyListRequest,
    TuningRequest,
    TuningResponse,
)
from swarm_consensus.features.tuning.protocol import TuningAction
from swarm_consensus.msg import KeyValueItem
from swarm_consensus.srv import KeyValue, Range

_ACTIONS = {action.name.lower(): action for action in TuningAction}


class TuningServices(NodePart):
    """Node part for the tuning of policies and models."""

    outputs = (CalibrationNotification,)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._serve(KeyValue, 'tune_policies', self._on_tune)
        self._serve(Range, 'list_policies', self._on_list)
        self._calibration = self._advertise(String, 'model_calibration', latched_qos(1))
        self._has_published = False
        context.status_observers.append(lambda status, findings: self._clear_former_keys())

    def begin(self, driver: Driver) -> None:
        """Start a boot, which may have another log."""
        super().begin(driver)
        self._has_published = False

    def deliver(self, output: CalibrationNotification) -> None:
        """Publish the tuned keys of this robot's nodes."""
        self._has_published = True
        self._calibration.publish(String(data=msgspec.json.encode(output.nodes).decode()))

    def _clear_former_keys(self) -> None:
        """Report that no key is tuned, since a node may still hold those of an earlier boot."""
        if not self._has_published:
            self.deliver(CalibrationNotification({}))

    async def _on_tune(
        self, request: KeyValue.Request, response: KeyValue.Response
    ) -> KeyValue.Response:
        response.request_id = request.request_id
        if request.key not in _ACTIONS:
            return refuse(response, f'`key` must be one of {", ".join(_ACTIONS)}')
        runtime_request = partial(
            TuningRequest,
            action=_ACTIONS[request.key],
            subjects=bytes(request.value),
            request_id=request.request_id,
            timeout_ns=duration_ns(request.timeout),
        )
        answer = await self._requests.change(runtime_request, partial(TuningResponse, 0))
        response.status = int(answer.status)
        response.reason = answer.reason
        response.modified_index = answer.revision
        return response

    async def _on_list(self, request: Range.Request, response: Range.Response) -> Range.Response:
        answer = await self._ask(PolicyListRequest)
        if answer is None:
            return refuse(response, INACTIVE)
        response.status = int(answer.listing.status)
        response.reason = answer.listing.reason
        response.items = [KeyValueItem(key='policies', value=msgspec.json.encode(answer.listing))]
        return response
