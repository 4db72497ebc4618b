"""The codes and sentences with which a worker reports its charging."""

from __future__ import annotations

from typing import NamedTuple

QUEUE_CODE = 'charger_queue'
ON_WAY_CODE = 'to_charger'
# The robot is at its charger, but gets no power, or nothing shows that it does.
UNCONFIRMED_CODE = 'charge_unconfirmed'
# The codes of a robot that looks after its battery, and needs no person for that yet.
CHARGING_CODES = (QUEUE_CODE, ON_WAY_CODE, 'charging', UNCONFIRMED_CODE)

ASKS_TEXT = 'it asks for a charger'
_UNCONFIRMED_TEXT = 'it is not seen to charge at '
# Maps the prefix of a status text to its code. The first match counts.
_CODES_BY_BEGINNING = {
    _UNCONFIRMED_TEXT: UNCONFIRMED_CODE,
    'it drives to ': ON_WAY_CODE,
    'it waits for power at ': 'charging',
    'it waits for ': QUEUE_CODE,
    ASKS_TEXT: QUEUE_CODE,
}


class ChargingStatus(NamedTuple):
    """What a robot does about its battery: a code for programs, and a sentence."""

    code: str
    text: str


def unconfirmed(charger: str, why: str) -> ChargingStatus:
    """Return the status of a robot that is at a charger without evidence of a charge."""
    return ChargingStatus(UNCONFIRMED_CODE, f'{_UNCONFIRMED_TEXT}{charger}: {why}')


def code_of(text: str) -> str:
    """Return the code for the sentence of a status, since the progress of an order has none."""
    fitting = (code for start, code in _CODES_BY_BEGINNING.items() if text.startswith(start))
    return next(fitting, 'charging')
