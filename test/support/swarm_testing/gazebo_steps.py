"""Pauses a Gazebo world and advances it by STEPS for each line of input; answers each line."""

from importlib import import_module
import sys

from swarm_consensus.simulation.gazebo.bindings import Bindings

STEPS = 10

if __name__ == '__main__':
    gz = Bindings()
    boolean = gz.message('gz.msgs.Boolean')
    control = import_module(boolean.__module__.replace('boolean', 'world_control')).WorldControl
    request = control(pause=True, multi_step=STEPS)
    for _ in sys.stdin:
        while not gz.node.request('/world/arena/control', request, control, boolean, 20_000)[0]:
            pass
        print(flush=True)
