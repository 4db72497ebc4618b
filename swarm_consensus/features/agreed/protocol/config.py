"""Configuration of the agreement on one robot."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.tolerance import ROBOTS_MAX
from swarm_consensus.features.agreed.protocol.broadcast import PieceRules
from swarm_consensus.features.agreed.protocol.census import is_census
from swarm_consensus.features.agreed.protocol.errors import AgreementConfigError
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes

# Maximum retry backoff, as a multiple of resend_ticks.
BACKOFF_MAX = 32

_FROM_1 = (
    'resend_ticks',
    'window',
    'instances_max',
    'kept_max',
    'subjects_max',
    'outcome_bytes_max',
)


@value
class AgreementConfig:
    """
    Settings of one robot; all but `robot` and `lost` are the same at every robot.

    Times are in ticks; the caller chooses the tick length.

    :param robots: all robots of the swarm, this one included, in any order.
    :param faults_max: f, the maximum number of faulty robots.
    :param lies: whether faults are Byzantine rather than only crashes.
    :param resend_ticks: ticks without progress after which this robot resends an instance's
        statements and asks its peers to; doubled each time up to BACKOFF_MAX. Shorter values
        recover faster from loss; longer ones save bytes while an instance waits.
    :param window: maximum concurrent epochs per subject. A robot that is further behind catches up
        from outcomes instead of taking part.
    :param instances_max: maximum concurrent instances across all subjects; a single peer may open
        only its share.
    :param kept_max: maximum settled instances retained for lagging robots; the oldest is evicted
        first.
    :param subjects_max: maximum number of stored subjects.
    :param roots: first path segments of the subjects that a census may forget.
    :param value_bytes_max: maximum size of an input.
    :param outcome_bytes_max: maximum size of an outcome.
    :param piece_bytes: size of the pieces in which inputs are sent.
    :param budgeted: whether bandwidth is so limited that a response may be late without being lost.
    :param lost: whether this robot lost its persisted state. It then listens until it knows which
        instances were in progress, and stays silent in those.
    :raises AgreementConfigError: the settings cannot provide the guarantees.
    """

    robot: str
    robots: tuple[str, ...]
    faults_max: int
    lies: bool
    resend_ticks: int = 5
    window: int = 4
    instances_max: int = 256
    kept_max: int = 512
    subjects_max: int = 100_000
    value_bytes_max: int = 40_000
    outcome_bytes_max: int = 60_000
    piece_bytes: int = 8192
    budgeted: bool = False
    lost: bool = False
    roots: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        if self.robot not in self.robots:
            raise AgreementConfigError(f"robot '{self.robot}' is not among the robots of the swarm")
        if len(set(self.robots)) != len(self.robots):
            raise AgreementConfigError('duplicate robot name')
        if len(self.robots) > ROBOTS_MAX:
            raise AgreementConfigError(
                f'{len(self.robots)} robots; the agreement supports at most {ROBOTS_MAX}'
            )
        for name in _FROM_1:
            if getattr(self, name) < 1:
                raise AgreementConfigError(f'{name} is {getattr(self, name)}; the minimum is 1')
        if self.value_bytes_max < 0:
            raise AgreementConfigError(
                f'value_bytes_max is {self.value_bytes_max}; the minimum is 0'
            )
        # Run their validation now rather than at the first message.
        _ = self.thresholds, self.pieces

    @property
    def thresholds(self) -> QuorumSizes:
        """Return the quorum thresholds."""
        return QuorumSizes(len(self.robots), self.faults_max, self.lies)

    @property
    def pieces(self) -> PieceRules:
        """Return the rules for splitting inputs into pieces."""
        try:
            return PieceRules(self.value_bytes_max, self.piece_bytes)
        except ValueError as error:
            raise AgreementConfigError(str(error)) from None

    def concurrent_epochs_max(self, subject: str) -> int:
        """Return how many epochs of a subject may run at once."""
        # A ballot of a census is a promise about the lives that its previous epoch gave.
        return 1 if is_census(subject) else self.window
