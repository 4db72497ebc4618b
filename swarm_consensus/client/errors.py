"""Errors of the client; each message says what to change."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from swarm_consensus.decision.types import Status
    from swarm_consensus.protocols.event_log.records import Missing


class SwarmClientError(Exception):
    """Base of the errors of the client."""


class RobotNotFoundError(SwarmClientError):
    """There is no consensus_node of that name, or it does not offer what was asked for."""


class ClientClosedError(SwarmClientError):
    """The client was closed, or its thread has failed, before the request was answered."""


class OverrunError(SwarmClientError):
    """Values came faster than the program took them from the iterator, and some are lost."""


class LockLostError(SwarmClientError):
    """
    A lock was lost while it was held: another client may have it.

    :param key: of the lock.
    :param reason: how it was lost.
    """

    def __init__(self, key: str, reason: str) -> None:
        super().__init__(f"the lock on '{key}' was lost: {reason}")
        self.key = key
        self.reason = reason


class NoAnswerError(SwarmClientError):
    """
    The swarm gave no answer; raised only by `raise_for_status()`.

    :param status: why.
    """

    def __init__(self, subject: str, status: Status, reason: str) -> None:
        super().__init__(f'{subject or "the log"}: {status.name}: {reason}')
        self.subject = subject
        self.status = status
        self.reason = reason


class RecordsGoneError(SwarmClientError):
    """
    Records of a stream are gone that would have come next; raised while iterating.

    Iterating on gives the records behind them.

    :param missing: which records, and why.
    """

    def __init__(self, stream: str, missing: Missing) -> None:
        super().__init__(
            f'stream {stream}: records {missing.first} to {missing.end - 1} are gone: '
            f'{missing.reason.text}'
        )
        self.missing = missing
