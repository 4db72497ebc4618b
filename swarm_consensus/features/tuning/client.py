"""The policies of running robots in the Python clients: `client.policies`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
import json

import msgspec

from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Outcome
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.features.tuning.listing import PolicyListing
from swarm_consensus.srv import KeyValue, Range


@dataclass(frozen=True, slots=True)
class TuningOutcome(Outcome):
    """Result of a change of policies; `revision` is as in `PolicyListing`."""

    status: Status
    reason: str
    revision: int = 0


def listing_of(response: Range.Response) -> PolicyListing:
    """Return the content of a response of `list_policies`."""
    if not response.items:
        return PolicyListing(Status(response.status), response.reason)
    try:
        return msgspec.json.decode(bytes(response.items[0].value), type=PolicyListing)
    except msgspec.DecodeError as error:
        return PolicyListing(Status.UNKNOWN, f'the list of policies is invalid: {error}')


class PolicyMethods(ClientMethods):
    """Methods that read and change the policies of running robots."""

    def list(self, *, timeout: float = 5.0) -> PollingFuture[PolicyListing]:
        """List the policies in force, from the robot's copy of the log."""
        return self._connection.ask(
            Range,
            'list_policies',
            Range.Request(),
            convert=listing_of,
            otherwise=lambda why: PolicyListing(Status.UNKNOWN, why),
            timeout=timeout,
            retry=Resend.READ,
        )

    def tune(
        self,
        subjects: Mapping[str, Mapping[str, float | str | Sequence[float] | None]],
        *,
        timeout: float = 5.0,
        request_id: str = '',
    ) -> PollingFuture[TuningOutcome]:
        """
        Change the policies of all robots, with one log entry.

        :param subjects: keys of swarm.yaml by subject, such as `{'sign': {'confidence': 0.9}}`.
            Times are in s. None lets a key follow swarm.yaml again. Other keys stay as they are.
            The keys of a model go under `<robot>/<node>`, such as
            `{'robot_1/inference_node': {'temperature': 1.5}}`. Give a temperature together with
            the `color`, `scale`, `mean` and `std` to which it was fitted.
        """
        text = json.dumps(subjects, default=dict, allow_nan=False)
        return self._change('tune', text.encode(), timeout, request_id)

    def undo(self, *, timeout: float = 5.0, request_id: str = '') -> PollingFuture[TuningOutcome]:
        """Revert the last `tune` or `reset` that is not yet undone."""
        return self._change('undo', b'', timeout, request_id)

    def reset(self, *, timeout: float = 5.0, request_id: str = '') -> PollingFuture[TuningOutcome]:
        """Let each robot use the policies of the swarm.yaml with which it was started."""
        return self._change('reset', b'', timeout, request_id)

    def _change(
        self, action: str, subjects: bytes, timeout: float, request_id: str
    ) -> PollingFuture[TuningOutcome]:
        request_id = self._connection.request_id(request_id)
        return self._connection.ask(
            KeyValue,
            'tune_policies',
            KeyValue.Request(key=action, value=subjects, request_id=request_id),
            convert=lambda response: TuningOutcome(
                Status(response.status), response.reason, response.modified_index
            ),
            otherwise=lambda why: TuningOutcome(Status.UNKNOWN, f'{why}; it may yet be done'),
            timeout=timeout,
            retry=Resend.ANY_ROBOT,
        )


class AsyncioPolicyMethods(Twin):
    """`PolicyMethods` for asyncio programs."""

    list = awaited(PolicyMethods.list)
    tune = awaited(PolicyMethods.tune)
    undo = awaited(PolicyMethods.undo)
    reset = awaited(PolicyMethods.reset)
