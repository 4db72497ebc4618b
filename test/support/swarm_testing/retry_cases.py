"""A call of each changing method of the client, for the tests of retries."""

from __future__ import annotations

import numpy as np

from swarm_consensus.core.client.calls import RESEND_S
from swarm_testing.patience import WAIT_S

WAIT = {'timeout': WAIT_S}
WEIGHTS = {'weights': np.full((4, 2), 2.0, np.float32)}
READS = {
    *('decide', 'read', 'read_log', 'status', 'get', 'range', 'list', 'data', 'motion', 'recall'),
    *('decisions', 'statuses', 'key_events', 'changes', 'leader', 'leaders', 'read_model'),
    *('mission', 'missions', 'mission_changes', 'query_mission', 'wait_mission', 'member_changes'),
    *('of', 'shared', 'explain', 'location', 'locations', 'wait'),
}
# These only call other methods of the client.
COMPOSED = {'swarm.lock', 'swarm.election', 'swarm.log.consume', 'shared.consume', 'shared.append'}
# These need a worker or an operator's key; their retries are tested with their features.
ELSEWHERE = {'swarm.tasks.serve', 'swarm.tasks.resolve', 'swarm.keys.commit'}
# These need a site.
ELSEWHERE |= {'swarm.routes.close', 'swarm.routes.reopen', 'swarm.routes.clear'}
ELSEWHERE |= {f'swarm.routes.{x}' for x in ('set_manual', 'report_pose', 'set_goal', 'held_paths')}
# test_real_schedules.py repeats these.
ELSEWHERE |= {f'swarm.schedules.{x}' for x in ('create', 'delete', 'pause', 'resume', 'trigger')}
# test_real_search.py repeats these.
ELSEWHERE |= {f'swarm.search.{x}' for x in ('start', 'cancel', 'answer')}
# The controls share one service. test_controls.py and test_control_commands.py repeat each kind.
ELSEWHERE |= {f'swarm.controls.{x}' for x in ('out_of_service', 'in_service', 'charge', 'go_to')}
ELSEWHERE |= {f'swarm.controls.{x}_location' for x in ('add', 'move', 'remove')}
ELSEWHERE |= {'swarm.controls.park_all', 'swarm.controls.release', 'swarm.tasks.confirm'}
# These share one service and need inference nodes. test_push.py repeats a request id.
ELSEWHERE |= {f'swarm.rollout.{x}' for x in ('push', 'cancel', 'roll_back')}
# These share one service. test_tuned_policies.py repeats a request id.
ELSEWHERE |= {f'swarm.policies.{x}' for x in ('tune', 'undo', 'reset')}


def changes(swarm, leases=(0, 0), steps=''):
    """Return a call of each changing method. A second application would be refused or counted."""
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
