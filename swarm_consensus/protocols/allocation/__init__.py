"""
Decentralized task allocation: robots bid for tasks until there are no conflicts.

`bidder.py` implements one robot of the consensus-based bundle algorithm, using `scoring.py`,
`field.py` and `bundle.py`. `board.py` holds the known bids, `messages.py` the messages, and
`terms.py` checks that robots use the same settings. `greedy.py` has the alternatives that need to
know all robots.
"""

from swarm_consensus.protocols.allocation.bidder import Bidder
from swarm_consensus.protocols.allocation.board import Board
from swarm_consensus.protocols.allocation.bundle import Bend, Bundle
from swarm_consensus.protocols.allocation.config import BidderConfig, Method
from swarm_consensus.protocols.allocation.effects import AllocationSend
from swarm_consensus.protocols.allocation.errors import AllocationError, ScoringError
from swarm_consensus.protocols.allocation.field import OpenTasks
from swarm_consensus.protocols.allocation.greedy import (
    Assignment,
    best_assignment,
    sequential_greedy,
)
from swarm_consensus.protocols.allocation.messages import (
    MESSAGE_TYPES,
    Bids,
    BidsHash,
    BidsKnown,
    BidStatement,
    BidTerms,
    Message,
)
from swarm_consensus.protocols.allocation.scoring import (
    PATH_LENGTH,
    SCORING_NAMES,
    TIME_DISCOUNTED,
    PlannedRoute,
    RuleScoring,
    Scoring,
    ScoringSetting,
    UserPathScoring,
)
from swarm_consensus.protocols.allocation.terms import Difference
from swarm_consensus.protocols.allocation.values import Task, Worker

__all__ = [
    'MESSAGE_TYPES',
    'PATH_LENGTH',
    'SCORING_NAMES',
    'TIME_DISCOUNTED',
    'AllocationError',
    'Assignment',
    'Bend',
    'BidStatement',
    'BidTerms',
    'Bidder',
    'BidderConfig',
    'Bids',
    'BidsHash',
    'BidsKnown',
    'Board',
    'Bundle',
    'Difference',
    'OpenTasks',
    'Message',
    'Method',
    'RuleScoring',
    'Scoring',
    'ScoringError',
    'ScoringSetting',
    'AllocationSend',
    'Task',
    'UserPathScoring',
    'PlannedRoute',
    'Worker',
    'best_assignment',
    'sequential_greedy',
]
