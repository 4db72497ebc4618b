"""`swarm sim --corner`: a robot slows for an obstacle that only another robot sees."""

from __future__ import annotations

import argparse
import os

from swarm_consensus.cli._sim.options import refuse_flags, seed_of, swarm_with_overrides
from swarm_consensus.cli.up import run_nodes
from swarm_consensus.core.ros.processes.run_directory import run_directory
from swarm_consensus.examples.demo.corner import embedded, gazebo
from swarm_consensus.examples.demo.corner.animation import save_animation
from swarm_consensus.examples.demo.corner.scene import RULE, CornerRun, CornerScene
from swarm_consensus.examples.demo.corner.verdict import judge
from swarm_consensus.simulation.embedded.physics import missing
from swarm_consensus.simulation.gazebo import installation


def run(arguments: argparse.Namespace) -> int:
    """Drive through each scene; return 0 only if the rule slowed the robot when it had to."""
    others = 'robots ros shift tasks loss split seconds objects moving world model bridge dashboard'
    refuse_flags(arguments, others, 'cannot be combined with --corner')
    if arguments.file is not None:
        raise ValueError('--corner has its own swarm, and takes no file')
    if not arguments.gazebo and (problem := missing()):
        raise ValueError(problem)
    print(f'a robot passes a blind corner, with the rule `{RULE}`', flush=True)
    runs = {}
    for scene in CornerScene:
        if not arguments.gazebo:
            print(f'{scene.value} ...', flush=True)
            runs[scene] = embedded.drive(scene, seed_of(arguments))
        elif isinstance(result := _drive_in_gazebo(scene, arguments), CornerRun):
            runs[scene] = result
        else:
            return result
    lines, faults = judge(runs)
    print('', *lines, *(f'FAULT: {fault}' for fault in faults), sep='\n')
    if arguments.animation:
        shown = [each for each in runs.values() if each.scene is not CornerScene.NO_RULE]
        save_animation(shown, arguments.animation)
        print(f'animation: {arguments.animation}')
    return 1 if faults else 0


def _drive_in_gazebo(scene: CornerScene, arguments: argparse.Namespace) -> CornerRun | int:
    """Return the drive, or the exit code if it failed or was interrupted."""
    seed = seed_of(arguments)
    environment = dict(os.environ)
    with run_directory() as directory:
        swarm = swarm_with_overrides(arguments, gazebo.write_swarm(scene, seed, directory))
        plan = gazebo.prepare_drive(swarm, scene, seed, installation.find(), gui=arguments.gui)
        demo = '' if arguments.logs else gazebo.CONTROLLER
        code = run_nodes(swarm, plan.nodes, programs=plan.programs, demo=demo)
        # The run has exported the paths of DDS profiles that no longer exist.
        os.environ.clear()
        os.environ.update(environment)
        return code or gazebo.read_drive(directory) or 1
