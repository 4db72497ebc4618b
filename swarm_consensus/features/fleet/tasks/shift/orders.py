"""The ends of orders, as the summary of a shift counts them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from swarm_consensus.core.base.values import value


@value
class EndedOrder:
    """
    An order from the record of work; times are in s since 1970.

    :param status: a field name of `OrderCounts`.
    :param ordered_s: equal to `ended_s` if it is unknown.
    """

    status: str
    ordered_s: float
    ended_s: float
    robots: tuple[str, ...] = ()


@value
class OrderCounts:
    """How many orders have ended in each way."""

    done: int = 0
    failed: int = 0
    cancelled: int = 0
    expired: int = 0

    @classmethod
    def of(cls, orders: Iterable[EndedOrder]) -> OrderCounts:
        """Count some orders."""
        return cls(**Counter(order.status for order in orders))
