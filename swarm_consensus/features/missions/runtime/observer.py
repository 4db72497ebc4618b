"""Lets another feature follow the changes of missions without loading their engine."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass


@dataclass(slots=True)
class MissionObserver:
    """
    Shared through `Core.shared`.

    :param touched: called with the names of the missions that have changed.
    """

    touched: Callable[[Iterable[str]], None] = lambda names: None
