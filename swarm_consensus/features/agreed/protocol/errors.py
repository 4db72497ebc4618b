"""Errors of this package: invalid settings and broken invariants."""

from __future__ import annotations


class AgreementConfigError(ValueError):
    """The settings cannot provide the guarantees; the message explains the fix."""


class AgreementInvariantError(AssertionError):
    """The caller or this package violated an invariant; the robot must stop."""
