"""Actions shared by the launch files. Only they import this module, as it requires `launch`."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
import shutil
import sys
import tempfile

from launch import LaunchContext
from launch.action import Action
from launch.actions import EmitEvent, ExecuteProcess, LogInfo, RegisterEventHandler, Shutdown
from launch.event_handlers import OnProcessExit, OnShutdown
from launch.events import matches_action
from launch.events.process import ProcessExited, ShutdownProcess
from launch.substitutions import LaunchConfiguration
from launch_ros.actions import Node

from swarm_consensus.cli._support.validation import require_valid
from swarm_consensus.core.processes.child_process import ProcessCommand
from swarm_consensus.core.processes.node_commands import by_process, host_arguments, hosted_nodes
from swarm_consensus.core.processes.node_spec import NodeSpec
from swarm_consensus.core.processes.parameter_file import (
    Prepared,
    logger_name,
    prepare,
    tool_environment,
)
from swarm_consensus.core.processes.supervision import EXIT_CONFIGURATION
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.operations.file_findings import start_warnings
from swarm_consensus.views.settings import ViewSettings
from swarm_consensus.views.view_spec import compose_view

RESPAWN_DELAY = 2.0  # s


def argument(context: LaunchContext, name: str) -> str:
    """Return the value of a launch argument."""
    return str(LaunchConfiguration(name).perform(context))


def load(context: LaunchContext, file: str | Path) -> Swarm:
    """Load a swarm.yaml for the robots and guests that the launch arguments select."""
    robots, guests = _names(context, 'robots', 'robot'), _names(context, 'guests')
    return load_swarm(file, robots=robots if robots or guests else None, guests=guests)


def _temporary_directory(context: LaunchContext) -> Path:
    """Return a directory that is removed at shutdown."""
    directory = Path(tempfile.mkdtemp(prefix='swarm_'))
    context.register_event_handler(
        OnShutdown(on_shutdown=lambda event, context: shutil.rmtree(directory, True))
    )
    return directory


def actions_of(
    context: LaunchContext,
    swarm: Swarm,
    specs: Sequence[NodeSpec],
    programs: Sequence[ProcessCommand] = (),
    *,
    use_sim_time: bool,
) -> list[Action]:
    """Return the actions that start nodes and programs, per the swarm.launch.py arguments."""
    directory = _temporary_directory(context)
    environment = tool_environment(swarm.network, directory)
    respawn = argument(context, 'respawn') == 'true'
    wanted = _names(context, 'robots', 'robot', 'guests')
    # Always keep the world nodes, which belong to no robot.
    specs = [spec for spec in specs if not wanted or spec.robot in ('', *wanted)]
    require_valid(swarm, specs)
    actions: list[Action] = []
    if argument(context, 'view') == 'true':
        specs.append(compose_view(swarm, use_sim_time=use_sim_time))
        actions.append(_frame_of_markers(environment))
    actions += [LogInfo(msg=warning) for warning in start_warnings(swarm, len(specs))]
    log_level = argument(context, 'log_level')
    for spec, others in by_process(specs):
        hosted = hosted_nodes(others, directory)
        python = host_arguments(spec, hosted, directory, log_level, respawn) if hosted else []
        node = _node(prepare(spec, directory), python, log_level, respawn)
        actions += [node, _on_exit(node, spec.full_name, respawn, spec.essential)]
    for program in programs:
        # No respawn: launch would also restart a program that has finished its work.
        process = ExecuteProcess(
            cmd=list(program.arguments),
            name=program.label,
            additional_env={**environment, 'PYTHONUNBUFFERED': '1', **program.environment},
            output='screen',
        )
        actions += [process, _on_exit(process, program.label, False, program.essential)]
    return actions


def _names(context: LaunchContext, *arguments: str) -> list[str]:
    """Return the names in comma-separated arguments, without duplicates."""
    joined = ','.join(context.launch_configurations.get(name, '') for name in arguments)
    return list(dict.fromkeys(name.strip() for name in joined.split(',') if name.strip()))


def _node(prepared: Prepared, python: list[str], log_level: str, respawn: bool) -> Node:
    """Return the action for a node; `python` holds the arguments of a host of further nodes."""
    spec = prepared.spec
    return Node(
        package=None if python else spec.package,
        executable=sys.executable if python else spec.executable,
        exec_name=spec.executable if python else None,
        arguments=python or None,
        name=spec.name,
        namespace=spec.namespace,
        parameters=[str(prepared.parameter_file)],
        remappings=list(spec.remappings),
        ros_arguments=['--log-level', f'{logger_name(spec)}:={log_level}'],
        additional_env=dict(prepared.environment),
        output='screen',
        emulate_tty=True,
        respawn=respawn,
        respawn_delay=RESPAWN_DELAY,
    )


def _frame_of_markers(environment: dict[str, str]) -> Node:
    """
    Return a node that publishes the marker frame to tf.

    RViz displays nothing in an unknown frame, and without localisation no other node may publish
    it. An extra frame is harmless.
    """
    frame = ViewSettings().frame_id
    return Node(
        package='tf2_ros',
        executable='static_transform_publisher',
        name='swarm_view_frame',
        arguments=['--frame-id', str(frame), '--child-frame-id', 'swarm_view'],
        additional_env=environment,
    )


def _on_exit(process: ExecuteProcess, name: str, respawn: bool, essential: bool) -> Action:
    """Prevent useless restarts, and shut down the launch when an essential process exits."""

    def exited(event: ProcessExited, context: LaunchContext) -> list[Action] | None:
        misconfigured = event.returncode == EXIT_CONFIGURATION
        if context.is_shutdown:
            return None
        if essential and (misconfigured or not respawn):
            if event.returncode:
                # Only an exception makes `ros2 launch` exit with a nonzero code.
                raise RuntimeError(f'{name} failed with exit code {event.returncode}')
            return [Shutdown(reason=f'{name} has ended')]
        if not misconfigured:
            return None
        return [
            LogInfo(msg=f'{name} is not restarted: what it said must be set right first'),
            EmitEvent(event=ShutdownProcess(process_matcher=matches_action(process))),
        ]

    return RegisterEventHandler(OnProcessExit(target_action=process, on_exit=exited))
