"""A node still exits if its native libraries deadlock during shutdown."""

import sys

import pytest
from swarm_testing.patience import WAIT_S

NODE = """
import atexit, ctypes, sys, time
from swarm_consensus.core.ros import exit_deadline
from swarm_consensus.core.ros.executor import run
from swarm_consensus.core.ros.managed import ManagedNode

def deadlock():
    mutex = ctypes.create_string_buffer(64)
    for _ in range(2):
        ctypes.PyDLL(None).pthread_mutex_lock(mutex)  # with the global lock held

class Stuck(ManagedNode):
    def activate(self):
        print('now active')
        if case == 'anew':
            self.create_timer(0.01, lambda: self.restart_process('another network'))

    def deactivate(self):
        time.sleep(2.5)
        print('saved')

    def release(self):
        if case != 'exit':
            deadlock()

case = sys.argv[1]
exit_deadline.DEADLINE_S = 1000 if case == 'exit' else 1
atexit.register(deadlock)
code = run(lambda: Stuck('stuck'))
exit_deadline.DEADLINE_S = 1
sys.exit(code)
"""


@pytest.mark.parametrize(('case', 'code'), [('signal', 0), ('exit', 0), ('anew', 1)])
def test_node_exits_despite_a_shutdown_deadlock_after_saving_its_state(processes, case, code):
    node = processes.start([sys.executable, '-c', NODE, case])
    node.wait_for_output('now active')
    assert (node.wait(WAIT_S) if case == 'anew' else node.interrupt()) == code
    assert 'saved' in node.output


def test_cancelled_exit_deadline_does_not_kill_the_process(processes):
    program = """
import time
from swarm_consensus.core.ros import exit_deadline
exit_deadline.DEADLINE_S = 2
deadline = exit_deadline.ExitDeadline()
deadline.start(7)
deadline.cancel()
time.sleep(4)
"""
    process = processes.start([sys.executable, '-c', program])
    assert (process.wait(WAIT_S), process.output) == (0, '')


@pytest.mark.parametrize('is_node', [False, True])
def test_the_interpreter_never_shuts_down_during_a_cleanup(processes, is_node):
    program = f"""
import atexit, time
from swarm_consensus.core.ros.exit_deadline import CleanupThread, skip_cleanup
atexit.register(print, 'finalized')
CleanupThread(lambda: time.sleep({WAIT_S if is_node else 0.5}) or print('closed')).start()
if {is_node}:
    skip_cleanup(3)
"""
    process = processes.start([sys.executable, '-c', program])
    expected = (3, []) if is_node else (0, ['closed', 'finalized'])
    assert (process.wait(WAIT_S), process.output.split()) == expected
