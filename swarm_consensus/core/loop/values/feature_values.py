"""Base classes of the values exchanged between a feature and its users."""

from __future__ import annotations


class FeatureInput:
    """Base class of a feature's inputs: requests, and updates from a node."""

    __slots__ = ()

    def validate(self) -> None:
        """Raise ValueError if the request is invalid; called by the local channel."""

    def refused_without_log(self, reason: str) -> FeatureOutput | None:
        """Return the response of a robot that is cut off from the log; None to handle it anyway."""
        return None


class FeatureOutput:
    """
    Base class of a feature's outputs: responses and notifications.

    A response has the `key` of its request.
    """

    __slots__ = ()
