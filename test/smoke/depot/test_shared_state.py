"""The shared state: CRDTs that each robot changes at once, and that converge without a quorum."""

from __future__ import annotations

import asyncio

from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until

from swarm_consensus.cli.main import main
from swarm_consensus.srv import SharedChange


async def test_concurrent_changes_of_two_robots_merge_on_a_third(robot_1, robot_2, robot_3):
    changes = await asyncio.gather(
        robot_1.shared.increment('boxes', 2),
        robot_2.shared.increment('boxes', 3),
        robot_1.shared.add('visited', 'hall'),
        robot_2.shared.add('visited', 'dock'),
    )
    assert all(each.done for each in changes)
    await until(lambda: robot_3.shared.get('boxes'), lambda x: x.count == 5)
    await until(lambda: robot_3.shared.get('visited'), lambda x: x.elements == {b'hall', b'dock'})


def test_state_commands_read_write_and_reject_invalid_input(probe, capfd):
    def state(*words: str):
        code = main(['state', *words, '--robot', 'robot_1', '--timeout', str(WAIT_S)])
        return (code, *capfd.readouterr())

    request = SharedChange.Request(operation=0, key='k')
    answer = probe.call(SharedChange, '/robot_1/shared_change', request, again=True)
    assert answer.reason == '0 is not an operation of the shared state'
    assert state('put', 'cli/a', 'text') == (0, '', '')
    assert state('put', 'cli/a', 'more', '--all') == (0, '', '')
    assert state('add', 'cli/b', 'x') == (0, '', '')
    assert state('add', 'cli/b', 'y', '--grow-only') == (0, '', '')
    assert state('increment', 'cli/c', '-3') == (0, '', '')
    code, out, error = state('list', 'cli/')
    assert (code, error) == (0, '')
    assert out.splitlines() == [
        'register  cli/a  text',
        'multi     cli/a  more',
        'grow_set  cli/b  y',
        'add_set   cli/b  x',
        'counter   cli/c  -3',
    ]
    assert state('get', 'cli/a', '--raw') == (0, 'text', '')
    assert state('remove', 'cli/b', '--element', 'x') == (0, '', '')
    assert state('remove', 'cli/a') == (0, '', '')
    assert state('remove', 'cli/a') == (1, '', 'there was nothing\n')
    assert state('get', 'cli/a') == (1, '', "there is nothing under 'cli/a'\n")
    code, out, error = state('put', '', 'x')
    assert (code, out) == (1, '') and error.startswith('REFUSED: the key has 0 characters')
