"""Exception for invalid parameters from a caller or a peer."""

from __future__ import annotations


class ParametersError(ValueError):
    """The parameters or their description are invalid; the message says why."""
