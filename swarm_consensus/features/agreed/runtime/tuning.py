"""
Chooses the tuning by which an epoch is judged.

Robots apply a log entry at different moments, and this level must not wait for the log. So each
ballot carries the tuning of its robot, and the choice depends only on the agreed ballots.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping

from swarm_consensus.core.base.values import fields_of, value
from swarm_consensus.core.decide.policy.tuning import PolicyTuning
from swarm_consensus.features.agreed.protocol.ballots import Ballot, TunedBallot

SWITCHING = 'the robots are switching to another policy (swarm tune)'


@value
class EpochBallots:
    """
    The ballots that count in an epoch.

    :param tuning: the tuning that judges them; None for the policy of swarm.yaml.
    :param is_trusted: whether an honest robot is known to have that tuning.
    """

    ballots: dict[str, Ballot | None]
    tuning: PolicyTuning | None = None
    is_trusted: bool = True


def epoch_ballots(inputs: Mapping[str, Ballot | TunedBallot | None], honest: int) -> EpochBallots:
    """
    Return the ballots of an epoch with their most common tuning.

    :param inputs: by robot; None if its input is absent or invalid.
    :param honest: the number of robots that includes an honest one.
    """
    plain = {robot: cast if isinstance(cast, Ballot) else None for robot, cast in inputs.items()}
    tuned = {robot: cast for robot, cast in inputs.items() if isinstance(cast, TunedBallot)}
    if len(tuned) < honest:
        # These may all be lies, so they count as invalid.
        return EpochBallots(plain)
    counts: Counter[PolicyTuning | None] = Counter(cast.tuning for cast in tuned.values())
    counts[None] = sum(ballot is not None for ballot in plain.values())
    chosen = max(counts, key=lambda tuning: (counts[tuning], _tie_break(tuning)))
    ballots = plain | {robot: cast.ballot for robot, cast in tuned.items()}
    return EpochBallots(ballots, chosen, is_trusted=counts[chosen] >= honest)


def _tie_break(tuning: PolicyTuning | None) -> tuple[tuple[bool, object], ...]:
    """Return a total order in which the higher `confidence` wins, and the file loses."""
    values = () if tuning is None else fields_of(tuning).values()
    return tuple((tuned is not None, tuned) for tuned in values)
