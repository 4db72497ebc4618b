"""
Checks of the agreement's guarantees, one per file, independent of the code under test.

arena.py passes them the inputs, messages and results of honest robots; they raise InvariantBroken.
"""

from swarm_consensus.simulation.adversary.checks.agreement import Agreement
from swarm_consensus.simulation.adversary.checks.check import Check, Swarm
from swarm_consensus.simulation.adversary.checks.consistency import Consistency
from swarm_consensus.simulation.adversary.checks.custody import Custody
from swarm_consensus.simulation.adversary.checks.totality import Totality
from swarm_consensus.simulation.adversary.checks.validity import Validity

__all__ = ['Agreement', 'Check', 'Consistency', 'Custody', 'Swarm', 'Totality', 'Validity']
