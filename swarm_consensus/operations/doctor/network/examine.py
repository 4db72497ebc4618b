"""The examination of the network."""

from __future__ import annotations

from swarm_consensus.operations.doctor.examination import Examination, Scope


def examine_network(scope: Scope) -> Examination:
    """Examine the network. It runs in a thread of its own, and returns by `scope.deadline_s`."""
    return Examination(unexamined=('the network',))
