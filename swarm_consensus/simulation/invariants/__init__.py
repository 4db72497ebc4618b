"""
Invariants that must always hold under any fault, one per file.

`simulation/checks/invariant_checker.py` calls the rules on every event; they raise InvariantBroken.
They observe robots from outside: sent messages, disks, and a few values from `simulation/probe.py`.
Rules are never relaxed for a fault; faults that Raft cannot tolerate are not injected.
"""

from swarm_consensus.simulation.invariants.agreed_outcomes import AgreedOutcomes
from swarm_consensus.simulation.invariants.agreed_words import AgreedWords
from swarm_consensus.simulation.invariants.commit_rule import CommitRule
from swarm_consensus.simulation.invariants.durability import Durability
from swarm_consensus.simulation.invariants.election_safety import ElectionSafety
from swarm_consensus.simulation.invariants.exactly_once import ExactlyOnce
from swarm_consensus.simulation.invariants.invariant import Invariant
from swarm_consensus.simulation.invariants.leader_append_only import LeaderAppendOnly
from swarm_consensus.simulation.invariants.leader_completeness import LeaderCompleteness
from swarm_consensus.simulation.invariants.log_matching import LogMatching
from swarm_consensus.simulation.invariants.read_linearizability import (
    ReadLinearizability,
    register_of,
)
from swarm_consensus.simulation.invariants.state_machine_safety import StateMachineSafety

__all__ = [
    'AgreedOutcomes',
    'AgreedWords',
    'CommitRule',
    'Durability',
    'ElectionSafety',
    'ExactlyOnce',
    'Invariant',
    'LeaderAppendOnly',
    'LeaderCompleteness',
    'LogMatching',
    'ReadLinearizability',
    'StateMachineSafety',
    'register_of',
]
