"""
Checks of the agreement's guarantees, one per file, independent of the code under test.

arena.py passes them the inputs, messages and results of honest robots; they raise InvariantBroken.
"""

from swarm_consensus.simulation.adversary.checks.agreement import AgreementCheck
from swarm_consensus.simulation.adversary.checks.check import CheckedSwarm, PropertyCheck
from swarm_consensus.simulation.adversary.checks.consistency import Consistency
from swarm_consensus.simulation.adversary.checks.custody import Custody
from swarm_consensus.simulation.adversary.checks.totality import Totality
from swarm_consensus.simulation.adversary.checks.validity import Validity

__all__ = [
    'AgreementCheck',
    'PropertyCheck',
    'Consistency',
    'Custody',
    'CheckedSwarm',
    'Totality',
    'Validity',
]
