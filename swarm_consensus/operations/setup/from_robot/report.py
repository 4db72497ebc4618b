"""The text that says which values were read, and which were assumed."""

from __future__ import annotations

_VALUE_WIDTH = 26


class SurveyReport:
    """
    Collects each value with its source, or with the reason why it is assumed.

    :ivar warnings: what the user must change or check on the robot.
    """

    def __init__(self) -> None:
        self.warnings: list[str] = []
        self._found: list[str] = []
        self._assumed: list[str] = []

    def found(self, label: str, value: object, source: str) -> None:
        """Add a value that is known."""
        self._found.append(_row(label, value, source))

    def assumed(self, label: str, value: object, reason: str) -> None:
        """Add a value that could not be read."""
        self._assumed.append(_row(label, value, reason))

    def lines(self) -> list[str]:
        """Return the report."""
        assumed = ['Not found, and assumed instead:', *self._assumed] if self._assumed else []
        return ['Found:', *self._found, *assumed, *(f'warning: {text}' for text in self.warnings)]


def _row(label: str, value: object, note: str) -> str:
    return f'  {label:<15} {value!s:<{_VALUE_WIDTH}}  {note}'
