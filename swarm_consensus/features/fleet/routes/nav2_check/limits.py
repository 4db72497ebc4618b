"""The kinds of condition that a rule puts on a parameter."""

from __future__ import annotations

from dataclasses import dataclass
import math
from typing import NamedTuple, Protocol

from swarm_consensus.features.fleet.routes.nav2_check.sections import Nav2Section


class Mismatch(NamedTuple):
    """The value of a parameter, and the value to set."""

    found: object
    advised: object


class ParameterLimit(Protocol):
    """A condition on one parameter."""

    def mismatch(self, section: Nav2Section, name: str) -> Mismatch | None:
        """Return None if the parameter meets the condition."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Within:
    """A closed range. `advised` must have the parameter's type, since Nav2 converts none."""

    low: float = -math.inf
    high: float = math.inf
    advised: float

    def mismatch(self, section: Nav2Section, name: str) -> Mismatch | None:
        found = section.number(name)
        return None if self.low <= found <= self.high else Mismatch(found, self.advised)


@dataclass(frozen=True, slots=True)
class Exactly:
    """The parameter must have the value `advised`."""

    advised: bool | str

    def mismatch(self, section: Nav2Section, name: str) -> Mismatch | None:
        found = section.get(name, type(self.advised))
        return None if found == self.advised else Mismatch(found, self.advised)


@dataclass(frozen=True, slots=True)
class AnyBut:
    """The parameter may be any string except `refused`."""

    refused: str
    advised: str

    def mismatch(self, section: Nav2Section, name: str) -> Mismatch | None:
        found = section.get(name, str)
        return Mismatch(found, self.advised) if found == self.refused else None


@dataclass(frozen=True, slots=True)
class Including:
    """The parameter must be a list that contains `element`."""

    element: str

    def mismatch(self, section: Nav2Section, name: str) -> Mismatch | None:
        found = section.get(name, list)
        return None if self.element in found else Mismatch(found, [*found, self.element])
