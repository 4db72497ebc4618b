"""Adds the time that an input has waited for the loop to the age of the evidence in it."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.answers.support_report import SupportReport
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.protocol.messages import (
    AGE_US_MAX,
    TRAVEL_US_MAX,
    Estimate,
    Gathered,
    Items,
    PassOn,
    RelayItem,
    Shares,
)
from swarm_consensus.core.loop.values.events import FrameArrived, Input

# A robust estimate has no age, so one that has waited for longer is dropped; the next replaces it.
ESTIMATE_WAIT_NS_MAX = SECOND


def input_after_wait(item: Input, waited_ns: int) -> Input:
    """Return an input as it is after some time in a queue."""
    if waited_ns <= 0:
        return item
    if type(item) is BeliefSeen:
        return replace(item, age_ns=item.age_ns + waited_ns)
    if type(item) is FrameArrived:
        return replace(item, waited_ns=item.waited_ns + waited_ns)
    return item


def message_after_wait(message: object, waited_ns: int) -> object | None:
    """Return a peer's message as it is after some time in a queue; None if it is of no use."""
    waited_us = waited_ns // 1000
    if isinstance(message, (Items, Gathered)):
        return replace(message, items=tuple(_older(item, waited_us) for item in message.items))
    if isinstance(message, PassOn):
        return replace(message, item=_older(message.item, waited_us))
    if isinstance(message, SupportReport):
        supports = [replace(each, age_us=each.age_us + waited_us) for each in message.supports]
        return replace(message, supports=tuple(supports))
    if isinstance(message, Shares) and message.oldest_us >= 0:
        return replace(message, oldest_us=min(message.oldest_us + waited_us, AGE_US_MAX))
    if isinstance(message, Estimate) and waited_ns > ESTIMATE_WAIT_NS_MAX:
        return None
    return message


def _older(item: RelayItem, waited_us: int) -> RelayItem:
    return replace(item, travel_us=min(item.travel_us + waited_us, TRAVEL_US_MAX))
