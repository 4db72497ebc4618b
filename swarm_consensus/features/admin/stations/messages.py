"""
Inputs and outputs of the runtimes at both ends of a call.

A call is executed at most once. Its items arrive in order and without gaps, except those that a
newer item has replaced (`CallItem.slot`). An input for a call that has ended is ignored.
"""

from __future__ import annotations

from swarm_consensus.core.base.calls import CallStatus as CallStatus
from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput

# -- in a robot -----------------------------------------------------------------------------------


@value
class CallOpened(FeatureOutput):
    """
    A station has opened a call. It stays open until an `EndCall` or a `CallClosed`.

    :param call: number of the call in this robot, over all stations and boots.
    :param station: name of the station; with keys, it has signed the call.
    """

    call: int
    station: str
    endpoint: int
    payload: bytes


@value
class CallClosed(FeatureOutput):
    """A call has ended without `EndCall`: it was cancelled, or exceeded a lease or a bound."""

    call: int
    reason: str


@value
class CallItem(FeatureInput):
    """
    An item for the station. If it exceeds a bound, the call is closed.

    :param slot: '' for an item that must arrive. Otherwise it replaces the item of this call and
        slot that is still waiting to be sent.
    """

    call: int
    data: bytes
    slot: str = ''


@value
class EndCall(FeatureInput):
    """Ends a call, after its items."""

    call: int
    status: CallStatus = CallStatus.OK
    reason: str = ''


# -- in a station ---------------------------------------------------------------------------------


@value
class OpenCall(FeatureInput):
    """
    Opens a call. Exactly one `CallEnded` follows, unless the call is cancelled.

    :param call: a number that the caller has not used before.
    :param endpoint: 0..2**64-1.
    :param urgent: whether the call bypasses all others, in the first traffic class. This is for
        stops: urgent calls have little bandwidth, and items of at most URGENT_ITEM_BYTES_MAX.
    """

    call: int
    robot: str
    endpoint: int
    payload: bytes = b''
    urgent: bool = False


@value
class AbandonCall(FeatureInput):
    """Ends a call without further outputs. The robot may already have executed it."""

    call: int


@value
class ItemArrived(FeatureOutput):
    """The next item of a call."""

    call: int
    data: bytes


@value
class CallEnded(FeatureOutput):
    """The last output of a call."""

    call: int
    status: CallStatus
    reason: str = ''


@value
class RobotHeard(FeatureOutput):
    """
    A robot accepts calls from now on; calls before that end as UNAVAILABLE.

    :param guest: whether swarm.yaml does not list the robot.
    """

    robot: str
    incarnation: int
    guest: bool = False


@value
class RobotLost(FeatureOutput):
    """
    A robot accepts no calls; all its calls have ended before this output.

    This is also the output for a robot that was never heard, and whenever the reason changes.

    :param reason: the cause, as far as it is known: silence, a restart, a rejected key.
    """

    robot: str
    reason: str
