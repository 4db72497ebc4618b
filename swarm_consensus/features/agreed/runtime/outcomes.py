"""
Deterministic, size-limited conversion of an epoch's inputs to its serialized outcome.

Byzantine robots may submit arbitrary inputs, and a user's rule may return anything. Neither must
produce an outcome that is too large to send.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.features.agreed.protocol.ballots import Ballot, EpochOutcome, TunedBallot

# Maximum serialized size of an outcome, excluding the decided value.
OUTCOME_OVERHEAD_BYTES = 12_000
# Maximum size of a ballot, excluding the proposed value: twice that of BALLOT_LABELS_MAX numbers.
BALLOT_OVERHEAD_BYTES = 10_000
# Request ids are limited because an outcome must list those of all robots.
REQUEST_ID_BYTES_MAX = 100
# Length to which the reason is truncated if the outcome is too large.
_SHORT_REASON_CHARACTERS = 100

# Input and output of an agreement.
BALLOTS: Codec[Ballot | TunedBallot] = Codec({1: Ballot, 2: TunedBallot})
OUTCOMES: Codec[EpochOutcome] = Codec({1: EpochOutcome})


def ballot_of(data: bytes, value_bytes_max: int) -> Ballot | TunedBallot | None:
    """Decode a ballot; return None if it is malformed or its value is too large."""
    try:
        cast = BALLOTS.decode(data)
    except MalformedError:
        return None
    if isinstance(cast, TunedBallot) and cast.tuning.problem:
        return None
    ballot = cast.ballot if isinstance(cast, TunedBallot) else cast
    return cast if len(ballot.value) <= value_bytes_max else None


def within_bounds(
    outcome: EpochOutcome, before: EpochOutcome, value_bytes_max: int
) -> EpochOutcome:
    """
    Return the outcome, or an UNDECIDED one if a user's rule produced too large a value.

    :param before: outcome of the previous epoch.
    """
    size = len(outcome.value)
    if size <= value_bytes_max or outcome.decided_epoch != outcome.epoch:
        return outcome
    reason = f'the rule gives a value of {size} bytes, value_bytes_max allows {value_bytes_max}'
    ends = [
        replace(end, status=Status.UNDECIDED, reason='') if end.status.answered else end
        for end in outcome.requests
    ]
    return replace(
        before, epoch=outcome.epoch, status=Status.UNDECIDED, reason=reason, requests=tuple(ends)
    )


def encode_outcome(outcome: EpochOutcome, bytes_max: int) -> bytes:
    """Serialize an outcome; if it is too large, drop text, longest first."""
    data = b''
    for shorter in _shorter(outcome):
        data = OUTCOMES.encode(shorter)
        if len(data) <= bytes_max:
            return data
    raise AssertionError(f'an outcome of {len(data)} bytes exceeds the limit of {bytes_max}')


def _shorter(outcome: EpochOutcome) -> Iterator[EpochOutcome]:
    yield outcome
    outcome = replace(
        outcome, requests=tuple([replace(end, reason='') for end in outcome.requests])
    )
    yield outcome
    outcome = replace(outcome, reason=outcome.reason[:_SHORT_REASON_CHARACTERS])
    yield outcome
    # Drop oversized ids so that a Byzantine robot cannot crowd out honest requests.
    honest = [
        end for end in outcome.requests if len(end.request_id.encode()) <= REQUEST_ID_BYTES_MAX
    ]
    yield replace(outcome, requests=tuple(honest))
    yield replace(outcome, requests=())
