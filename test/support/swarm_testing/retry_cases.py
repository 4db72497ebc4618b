"""Calls of the client's changing methods, for the test of retries on a real robot."""

from __future__ import annotations

import numpy as np

from swarm_consensus.core.client.calls import RESEND_S
from swarm_testing.patience import WAIT_S

WAIT = {'timeout': WAIT_S}
WEIGHTS = {'weights': np.full((4, 2), 2.0, np.float32)}


def changes(swarm, leases=(0, 0), steps=''):
    """Return the calls by method. A second application would be refused or counted."""
    shared, tasks = swarm and swarm.shared, swarm and swarm.tasks
    return {
        'swarm.propose': lambda: swarm.propose('door', 'open', **WAIT),
        'swarm.put': lambda: swarm.put('put', 'x', **WAIT),
        'swarm.delete': lambda: swarm.delete('old', expected_version=1, **WAIT),
        'swarm.transaction': lambda: swarm.transaction(put={'transaction': 'x'}, **WAIT),
        'swarm.grant': lambda: swarm.grant(600.0, lease=77, **WAIT),
        'swarm.keep_alive': lambda: swarm.keep_alive(leases[0], **WAIT),
        'swarm.revoke': lambda: swarm.revoke(leases[1], **WAIT),
        'swarm.shared.put': lambda: shared.put('put', 'x', **WAIT),
        'swarm.shared.assign': lambda: shared.assign('assign', 'x', **WAIT),
        'swarm.shared.add': lambda: shared.add('add', 'x', **WAIT),
        'swarm.shared.discard': lambda: shared.discard('discard', 'x', **WAIT),
        'swarm.shared.grow': lambda: shared.grow('grow', 'x', **WAIT),
        'swarm.shared.increment': lambda: shared.increment('count', 1, **WAIT),
        'swarm.shared.remove': lambda: shared.remove('remove', **WAIT),
        'swarm.tasks.add': lambda: tasks.add('new', 1.0, 2.0, **WAIT),
        'swarm.tasks.cancel': lambda: tasks.cancel('old', **WAIT),
        'swarm.dispatch.add': lambda: swarm.dispatch.add('order', {'at': {'x': 1, 'y': 2}}, **WAIT),
        'swarm.log.append': lambda: swarm.log.append('notes', 'x', **WAIT),
        'swarm.memory.remember': lambda: swarm.memory.remember('oil', kind='spill', **WAIT),
        'swarm.begin_mission': lambda: swarm.begin_mission('new', 'code', **WAIT),
        'swarm.signal_mission': lambda: swarm.signal_mission('signalled', 'go', **WAIT),
        'swarm.cancel_mission': lambda: swarm.cancel_mission('cancelled', **WAIT),
        'swarm.forget_mission': lambda: swarm.forget_mission('forgotten', **WAIT),
        'swarm.acknowledge': lambda: swarm.acknowledge('tasks-failed', **WAIT),
        'swarm.run_mission': lambda: swarm.run_mission(
            'run', 'ten_steps', {'folder': steps, 'takes': 0.0}, begin_timeout=WAIT_S
        ),
        'swarm.transfer_leadership': lambda: swarm.transfer_leadership('robot_1', **WAIT),
        'swarm.change_membership': lambda: swarm.change_membership(['robot_1'], **WAIT),
        'swarm.contribute': lambda: swarm.contribute('trained', WEIGHTS, **WAIT),
        'swarm.merge': lambda: swarm.merge('merged', **WAIT),
        # A stop would hold up the mission, so these two have pauses of their own.
        'swarm.fleet.stop': lambda: swarm.fleet.stop(timeout=3 * RESEND_S),
        'swarm.fleet.release': lambda: swarm.fleet.release(**WAIT),
    }
