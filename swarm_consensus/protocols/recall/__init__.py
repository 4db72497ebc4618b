"""Distributed queries over the memories of all robots."""

from swarm_consensus.protocols.recall.effects import (
    ClaimedScore,
    Coverage,
    Fetch,
    LocalSearch,
    Recalled,
    RecallFindings,
    RecallSend,
    Recollection,
    VerifyScores,
)
from swarm_consensus.protocols.recall.messages import (
    MESSAGE_TYPES,
    Found,
    Grouping,
    MemoriesWanted,
    Memory,
    MemoryNotification,
    Message,
    Query,
    RecallQuestion,
    RecallReply,
    Relation,
    Sketch,
)
from swarm_consensus.protocols.recall.steps import Question, parse_steps
from swarm_consensus.protocols.recall.team import TeamRecall

__all__ = [
    'MESSAGE_TYPES',
    'VerifyScores',
    'ClaimedScore',
    'Coverage',
    'Fetch',
    'RecallFindings',
    'Found',
    'Grouping',
    'MemoriesWanted',
    'Memory',
    'MemoryNotification',
    'Message',
    'Query',
    'Question',
    'RecallQuestion',
    'RecallReply',
    'Recalled',
    'Recollection',
    'Relation',
    'LocalSearch',
    'RecallSend',
    'Sketch',
    'TeamRecall',
    'parse_steps',
]
