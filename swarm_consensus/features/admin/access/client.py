"""Key management in the Python clients: `client.keys`. `swarm keys` is built on it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Outcome
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.features.admin.access.history.messages import KeyringChange
from swarm_consensus.srv import KeyValue, Range

# Every client imports this module, so the codecs and the cryptography are imported on first use.
if TYPE_CHECKING:
    from swarm_consensus.features.admin.access.messages import KeyReport


@dataclass(frozen=True, slots=True)
class KeysAnswer(Outcome):
    """Result of a request about keys; only a successful `read` has a `report`."""

    status: Status
    reason: str
    report: KeyReport | None = None


def answer_from(response: Range.Response) -> KeysAnswer:
    """Convert a response of `list_keys`."""
    from swarm_consensus.features.admin.access.messages import REPORTS

    if not response.items:
        return KeysAnswer(Status.REFUSED, response.reason)
    try:
        return KeysAnswer(Status.DECIDED, '', REPORTS.decode(bytes(response.items[0].value)))
    except MalformedError as error:
        return KeysAnswer(Status.UNKNOWN, f'the answer is malformed: {error}')


class KeyMethods(ClientMethods):
    """Methods for the keys of a swarm that has keys."""

    def read(self, after: int = 0, *, timeout: float = 5.0) -> PollingFuture[KeysAnswer]:
        """
        Return the public keys and their changes as the robot knows them; nothing is verified.

        :param after: number of changes to skip.
        :param timeout: seconds until the status becomes UNKNOWN.
        """
        from swarm_consensus.features.admin.access.messages import MEMBERS, KeyReportRequest

        return self._connection.ask(
            Range,
            'list_keys',
            lambda: Range.Request(key=MEMBERS, after=str(after)),
            value=lambda _: KeyReportRequest(0, after, True),
            result=lambda response: KeysAnswer(Status.DECIDED, '', response.report),
            convert=answer_from,
            otherwise=lambda why: KeysAnswer(Status.UNKNOWN, why),
            timeout=timeout,
            retry=Resend.READ,
        )

    def commit(self, change: KeyringChange, *, timeout: float = 5.0) -> PollingFuture[KeysAnswer]:
        """
        Commit a change that a key with the right `manage_keys` has signed.

        :param timeout: seconds until the status becomes UNKNOWN.
        """
        from swarm_consensus.features.admin.access.history.changes import CHANGES
        from swarm_consensus.features.admin.access.messages import KeyChangeRequest

        return self._connection.ask(
            KeyValue,
            'change_keys',
            lambda: KeyValue.Request(value=CHANGES.encode(change)),
            value=lambda timeout_ns: KeyChangeRequest(0, change, timeout_ns),
            convert=lambda response: KeysAnswer(Status(response.status), response.reason),
            otherwise=lambda why: KeysAnswer(Status.UNKNOWN, why),
            timeout=timeout,
            # The command has checked the change against this robot's keys.
            retry=Resend.SAME_ROBOT,
        )


class AsyncioKeyMethods(Twin):
    """`KeyMethods` for asyncio programs."""

    read = awaited(KeyMethods.read)
    commit = awaited(KeyMethods.commit)
