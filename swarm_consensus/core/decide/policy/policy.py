"""
Policies that define when a subject has enough evidence for a decision.

Each entry of `subjects` in swarm.yaml becomes a `Policy`, which `Subjects.verdict`
(fusion/open_subjects.py) applies: once `quorum` robots have evidence, it waits up to `settle` for
the others. The best label is DECIDED if it reaches `confidence` and the robots do not reject it
(fusion/contradiction.py). Otherwise the subject waits for more evidence until `deadline`, and is
then LOW_CONFIDENCE or UNDECIDED. An answer without the requested robustness against liars is
NOT_ROBUST.
"""

from __future__ import annotations

from collections.abc import Sequence
import math

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.estimates import (
    Quantity,
    estimates_for,
    is_within_tolerance,
    measurement_problem,
)
from swarm_consensus.core.decide.values.rule_names import ANY, NUMBER_RULES
from swarm_consensus.core.decide.values.types import Gossip, Level

# Size of the policy cache; larger than the number of concurrently open subjects.
CACHE_SIZE_MAX = 2048
# Maximum size of evidence in a batch excluding its numbers (names have at most 256 characters), and
# the size of each number.
EVIDENCE_BYTES = 2_200
NUMBER_BYTES = 9
# Size limits of the messages of `agreed`, `averaging` and `robust`, which carry every label.
BALLOT_LABELS_MAX = 555
SUM_NUMBERS_MAX = 1020
ESTIMATE_LABELS_MAX = 1024


@value
class Policy:
    """
    Policy of a subject and its instances ('sign' also applies to 'sign/7').

    `SubjectSettings` (settings.py) describes the fields that are not listed here.

    :param labels_hash: hash of `labels`; evidence with another hash is refused.
    :param quorum: number of robots that must contribute.
    :param decide_at_deadline: given a quorum, choose the best label even if it is below
        `confidence`; otherwise the result is UNDECIDED.
    :param revise: decide again when new evidence favours another label. Evidence that meets the
        policy always replaces a LOW_CONFIDENCE result.
    :param support: at AGREED, the number of robots that must make the same proposal. It is not
        the support of a decision by evidence.
    :param liars: number of lying robots that robust gossip tolerates.
    :param numbers: what the robots measure, if the subject has no labels (values/estimates.py).
        `labels_hash` is then their `numbers_hash`.
    :param is_expiry_written: whether swarm.yaml has `expires_after`, so that no tuning moves it.
    """

    name: str
    labels: tuple[str, ...]
    labels_hash: int
    level: Level
    quorum: int
    confidence: float
    settle_ns: int
    deadline_ns: int
    decide_at_deadline: bool
    revise: bool
    evidence_age_max_ns: int
    fusion: str
    support: int = 0
    half_life_ns: int = 0
    gossip: Gossip = Gossip.EXACT
    liars: int = 0
    expires_after_ns: int = 0
    keep_ns: int = 0
    correlation: float = 0.0
    numbers: tuple[Quantity, ...] = ()
    is_expiry_written: bool = False
    zone: tuple[float, ...] = ()

    @property
    def takes_evidence(self) -> bool:
        """Return whether sensors can decide the subject, and not only proposals."""
        return bool(self.labels or self.numbers)

    def keep_ns_of(self, subject: str) -> int:
        """Return for how long an unused subject is kept; 0 for ever. Only instances expire."""
        return 0 if subject == self.name else self.keep_ns

    def is_valid_row(self, row: Sequence[float]) -> bool:
        """Return whether the log-likelihoods, or the measurement, of some evidence are valid."""
        if self.numbers:
            return not measurement_problem(self.numbers, row)
        return 0 < len(row) == len(self.labels) and all(map(math.isfinite, row))

    @property
    def cells(self) -> int:
        """Return the number of cells of the subject's zone; 0 if it has none."""
        return _zone_cells(self.zone) if self.zone else 0

    def is_same_answer(self, choice: str, other: str) -> bool:
        """Return whether two choices are the same label, or numbers within the tolerance."""
        if not self.numbers:
            return choice == other
        values = [estimate.value for estimate in estimates_for(self.numbers, other)]
        return is_within_tolerance(self.numbers, choice, values)

    @property
    def is_revisable(self) -> bool:
        """Return whether the answer follows the sensors, so that no decision is final."""
        return self.revise or self.level is Level.FUSED

    @property
    def exchanges_beliefs(self) -> bool:
        """Return whether beliefs are exchanged outside of ballots."""
        return self.level is not Level.AGREED or self.revise

    @property
    def is_correlated(self) -> bool:
        """Return whether `correlation` affects the fusion rule."""
        return self.correlation > 0.0 and self.fusion == 'log_linear'


class Policies:
    """Policies by subject; 'sign/object_17' uses the policy of 'sign'."""

    def __init__(self, policies: tuple[Policy, ...]) -> None:
        self._by_name = {policy.name: policy for policy in policies}
        # Cached because the policy is looked up several times per piece of evidence.
        self._cache: dict[str, Policy | None] = {}

    def find(self, subject: str) -> Policy | None:
        """Return the policy of the longest prefix of the subject that has one."""
        try:
            return self._cache[subject]
        except KeyError:
            if len(self._cache) >= CACHE_SIZE_MAX:
                self._cache.clear()
            policy = self._find_by_prefix(subject)
            self._cache[subject] = policy
            return policy

    def put(self, policy: Policy) -> None:
        """Replace the policy of that name."""
        self._by_name[policy.name] = policy
        self._cache.clear()

    def correlations(self) -> dict[str, float]:
        """Return the `correlation` of each policy, by its name."""
        return {name: policy.correlation for name, policy in self._by_name.items()}

    def _find_by_prefix(self, subject: str) -> Policy | None:
        name = subject
        while name:
            policy = self._by_name.get(name)
            if policy is not None:
                return policy
            name = name.rpartition('/')[0]
        return None

    def __len__(self) -> int:
        return len(self._by_name)


def labels_max(frame_bytes_max: int) -> int:
    """Return the maximum number of labels whose evidence fits in a frame."""
    return (frame_bytes_max - EVIDENCE_BYTES) // NUMBER_BYTES


def quorum_of(rule: str, robots: int, fusion: str = '') -> int:
    """
    Return how many robots must contribute.

    :param rule: 'majority', 'all' or a positive integer.
    :param robots: size of the swarm.
    :param fusion: the subject's fusion rule. With ANY, each robot sees another place, so a majority
        cannot speak for the rest.
    :raises ValueError: the rule is invalid or exceeds the swarm size.
    """
    if rule == 'majority':
        return robots if fusion == ANY else robots // 2 + 1
    if rule == 'all':
        return robots
    try:
        number = int(rule)
    except ValueError:
        raise ValueError(
            f"quorum is '{rule}', must be 'majority', 'all' or a whole number"
        ) from None
    if not 1 <= number <= robots:
        raise ValueError(f'quorum is {number}, must be from 1 to the {robots} robots of the swarm')
    return number


def kind_problem(
    *, labels: Sequence[str], has_numbers: bool, level: Level, fusion: str, gossip: Gossip
) -> str:
    """Return why keys of a subject do not suit its labels or numbers, or ''; it begins with one."""
    if has_numbers and labels:
        return 'numbers cannot be given together with `labels`; use two subjects'
    if has_numbers and fusion not in NUMBER_RULES:
        return f"fusion is '{fusion}', but `numbers` need one of {', '.join(NUMBER_RULES)}"
    if has_numbers and gossip is not Gossip.EXACT:
        return f"gossip is '{gossip.value}', but `numbers` need `exact`; leave it out"
    if fusion == ANY and len(labels) != 2:
        return f"fusion is '{ANY}', which needs two labels, of which the second is the sighting"
    if level is Level.AGREED:
        setting = "level is 'agreed'"
        most = BALLOT_LABELS_MAX
    elif gossip is Gossip.AVERAGING:
        setting = "gossip is 'averaging'"
        numbers_per_label = 2 if fusion == 'log_linear' else 1
        most = SUM_NUMBERS_MAX // numbers_per_label
    elif gossip is Gossip.ROBUST:
        setting = "gossip is 'robust'"
        most = ESTIMATE_LABELS_MAX
    else:
        return ''
    if len(labels) > most:
        return (
            f'{setting}, which takes at most {most} labels, and there are {len(labels)}; leave it '
            'out, or group the labels with `select`'
        )
    return ''


def zone_problem(zone: Sequence[float], *, level: Level, fusion: str, gossip: Gossip) -> str:
    """Return why a zone is invalid, or does not suit its subject, or ''; it begins with a key."""
    if not zone:
        return ''
    try:
        _zone_cells(tuple(zone))
    except ValueError as error:
        return f'zone {error}'
    if fusion != ANY:
        return f"fusion is '{fusion}', but a `zone` is fused cell by cell, and needs `{ANY}`"
    if level is Level.AGREED:
        return "level is 'agreed', which may omit the only robot that sees a `zone`"
    if gossip is not Gossip.EXACT:
        return f"gossip is '{gossip.value}', but a `zone` needs `exact`; leave it out"
    return ''


def expiry_problem(level: Level, revise: str) -> str:
    """Return why a subject cannot have `expires_after`, or ''. The text follows the key's name."""
    if revise == 'on_change' or level is Level.FUSED:
        return ''
    return (
        'needs `revise: on_change`, because a final decision takes no more evidence; to forget '
        'instances, use `keep`'
    )


def evidence_age_limit_ns(age_max_ns: int, expires_after_ns: int, gossip: Gossip) -> int:
    """Return `evidence_age_max` as `expires_after` limits it; 0 means no limit."""
    # Sums tell only that their beliefs are unexpired, so these must expire before the decision.
    lifetime_ns = expires_after_ns // (2 if gossip is Gossip.AVERAGING else 1)
    return min(filter(None, (age_max_ns, lifetime_ns)), default=0)


def _zone_cells(zone: tuple[float, ...]) -> int:
    """Return the number of a zone's cells; raise ValueError if it is invalid."""
    # Commands that only need the settings must not wait for numpy.
    from swarm_consensus.core.decide.values.zones import zone_grid

    return zone_grid(zone).cells
