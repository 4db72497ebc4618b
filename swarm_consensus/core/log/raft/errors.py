"""
Exceptions of this package: invalid configuration and violated invariants.

A misbehaving peer raises neither; its message is counted as a `Drop` (status.py) and ignored.
"""

from __future__ import annotations


class ConfigError(ValueError):
    """The configuration is invalid; the message says what to change."""


class InvariantError(RuntimeError):
    """
    A Raft invariant is violated; the caller must stop.

    :param rule: description of the invariant.
    :param state: the offending state, for the error message.
    """

    def __init__(self, rule: str, **state: object) -> None:
        """Store the rule and state, and include both in the message."""
        self.rule = rule
        self.state = state
        super().__init__(f'{rule}: ' + ', '.join(f'{name}={state[name]!r}' for name in state))
