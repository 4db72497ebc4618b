"""Client errors; each message says how to fix the problem."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from swarm_consensus.core.decide.values.types import Status


class SwarmClientError(Exception):
    """Base class of all client errors."""


class RobotNotFoundError(SwarmClientError):
    """The consensus_node was not found, or it does not offer the requested interface."""


class TopicRefusedError(SwarmClientError):
    """A robot refuses a topic to the station in use; the message names the missing right."""


class ClientClosedError(SwarmClientError):
    """The client was closed, or its thread has failed, before the request was answered."""


def forked_client_error() -> ClientClosedError:
    """Return the error for a client that is used in a forked child."""
    return ClientClosedError(
        'this client belongs to the parent process, and its threads do not survive a fork; start '
        "the child with multiprocessing's method 'spawn', and connect there"
    )


class OverrunError(SwarmClientError):
    """Values were lost because they arrived faster than the program consumed them."""


class LockLostError(SwarmClientError):
    """
    A lock was lost while it was held: another client may have it.

    :param key: key of the lock.
    :param reason: how it was lost.
    """

    def __init__(self, key: str, reason: str) -> None:
        super().__init__(f"the lock on '{key}' was lost: {reason}")
        self.key = key
        self.reason = reason


class NoAnswerError(SwarmClientError):
    """
    The swarm gave no answer; raised by `raise_for_status()`, and by the content of such a read.

    :param status: status of the response.
    """

    def __init__(self, subject: str, status: Status, reason: str) -> None:
        super().__init__(f'{subject or "the log"}: {status.name}: {reason}')
        self.subject = subject
        self.status = status
        self.reason = reason
