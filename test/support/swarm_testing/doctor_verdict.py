"""A verdict: the assertions on the doctor's output that a real run and its recorded view share."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from swarm_consensus.core.health.finding import Finding
from swarm_testing.doctor import DoctorOutput


class FaultNotShown(AssertionError):
    """The output does not show the fault. With real robots, a later run may show it."""


@dataclass(frozen=True)
class Verdict:
    """
    The expected output for one fault.

    :param variants: the names of its recorded views; ('',) if it has only one.
    """

    check: Callable[[DoctorOutput], None]
    variants: tuple[str, ...]

    def view_name(self, variant: str) -> str:
        """Return the name of a recorded view, which is also that of its file."""
        assert variant in self.variants, f'{self.check.__name__} has no variant {variant!r}'
        return f'{self.check.__name__}.{variant}' if variant else self.check.__name__


def verdict(*variants: str) -> Callable[[Callable[[DoctorOutput], None]], Verdict]:
    """Make a verdict of a function with assertions."""
    return lambda check: Verdict(check, variants or ('',))


def require(shown: object, output: DoctorOutput) -> None:
    """Fail in a way after which a test with real robots runs the doctor again."""
    if not shown:
        raise FaultNotShown(output)


def only(output: DoctorOutput, code: str, holds: Callable[[Finding], object] = bool) -> Finding:
    """Return the one finding, which must have this code and meet a condition."""
    require(output.codes == [code] and holds(output.findings[0]), output)
    return output.findings[0]
