"""The codes and sentences with which a worker reports its charging."""

from __future__ import annotations

from typing import NamedTuple

QUEUE_CODE = 'charger_queue'
# The robot is at its charger, but gets no power, or nothing shows that it does.
UNCONFIRMED_CODE = 'charge_unconfirmed'
# The codes of a robot that looks after its battery, and needs no person for that yet.
CHARGING_CODES = (QUEUE_CODE, 'to_charger', 'charging', UNCONFIRMED_CODE)

_UNCONFIRMED_TEXT = 'it is not seen to charge at '


class ChargingStatus(NamedTuple):
    """What a robot does about its battery: a code for programs, and a sentence."""

    code: str
    text: str


def unconfirmed(charger: str, why: str) -> ChargingStatus:
    """Return the status of a robot that is at a charger without evidence of a charge."""
    return ChargingStatus(UNCONFIRMED_CODE, f'{_UNCONFIRMED_TEXT}{charger}: {why}')


def is_unconfirmed(text: str) -> bool:
    """Return whether a sentence is that of `unconfirmed`; the progress of an order has no code."""
    return text.startswith(_UNCONFIRMED_TEXT)
