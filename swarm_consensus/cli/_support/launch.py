"""Actions shared by the launch files. Only they import this module, as it requires `launch`."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path
import sys

from launch import LaunchContext, LaunchDescription
from launch.action import Action
from launch.actions import (
    EmitEvent,
    ExecuteProcess,
    GroupAction,
    LogInfo,
    OpaqueFunction,
    RegisterEventHandler,
    Shutdown,
)
from launch.event_handlers import OnProcessExit, OnShutdown
from launch.events import matches_action
from launch.events.process import ProcessExited, ShutdownProcess
from launch.logging import get_logger
from launch.substitutions import LaunchConfiguration
from launch_ros.actions import Node

from swarm_consensus.cli._support import launch_arguments
from swarm_consensus.cli._support.validation import require_valid
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.ros.processes.node_commands import (
    by_process,
    host_arguments,
    hosted_nodes,
)
from swarm_consensus.core.ros.processes.parameter_file import (
    Prepared,
    logger_name,
    prepare,
    tool_environment,
)
from swarm_consensus.core.ros.processes.run_directory import run_directory
from swarm_consensus.core.ros.processes.supervision import EXIT_CONFIGURATION
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.operations.file_findings import start_warnings
from swarm_consensus.views.settings import ViewSettings
from swarm_consensus.views.view_spec import compose_view

RESPAWN_DELAY = 2.0  # s


def scoped(actions: list[Action], *, selects_robots: bool = True) -> LaunchDescription:
    """Return a description whose defaults and arguments do not reach later includes."""
    mark = OpaqueFunction(
        function=lambda context: launch_arguments.mark_used(context.launch_configurations)
    )
    return LaunchDescription([GroupAction(actions), *([mark] if selects_robots else [])])


def warn(warnings: Iterable[str]) -> None:
    """Log warnings; the action LogInfo has no other level."""
    for warning in warnings:
        get_logger('swarm_consensus').warning(warning)


def flag(context: LaunchContext, name: str) -> bool:
    """Return the value of a Boolean launch argument."""
    return launch_arguments.flag(context.launch_configurations, name)


def argument(context: LaunchContext, name: str) -> str:
    """Return the value of a launch argument."""
    return str(LaunchConfiguration(name).perform(context))


def load(context: LaunchContext, file: str | Path) -> Swarm:
    """Load a swarm.yaml for the robots and guests that the launch arguments select."""
    selected = launch_arguments.selection(context.launch_configurations)
    warn(selected.warnings)
    robots = selected.robots
    guests = selected.guests
    return load_swarm(file, robots=robots if robots or guests else None, guests=guests)


def launch_directory(context: LaunchContext) -> Path:
    """Return a directory that is removed at shutdown."""
    stack = ExitStack()
    directory = stack.enter_context(run_directory())
    context.register_event_handler(OnShutdown(on_shutdown=lambda event, context: stack.close()))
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
    directory = launch_directory(context)
    environment = tool_environment(swarm.network, directory)
    respawn = flag(context, 'respawn')
    given = context.launch_configurations
    log_level = launch_arguments.log_level(given)
    selected = launch_arguments.selection(given)
    wanted = selected.robots + selected.guests
    # Always keep the world nodes, which belong to no robot.
    specs = [spec for spec in specs if not wanted or spec.robot in ('', *wanted)]
    require_valid(swarm, specs)
    actions: list[Action] = []
    view = compose_view(swarm, use_sim_time=use_sim_time) if flag(context, 'view') else None
    running = _running_nodes(context)
    specs, duplicates = running.add(swarm, [*specs, view] if view else specs)
    warn([*duplicates, *launch_arguments.namespace_warnings(given, swarm, specs)])
    if view in specs:
        actions.append(_frame_of_markers(environment))
    actions += [LogInfo(msg=warning) for warning in start_warnings(swarm, len(specs))]
    for spec, others in by_process(specs):
        hosted = hosted_nodes(others, directory)
        python = host_arguments(spec, hosted, directory, log_level, respawn) if hosted else []
        node = _node(prepare(spec, directory), python, log_level, respawn)
        ended = partial(running.remove, swarm, [spec, *others])
        actions += [node, _on_exit(node, spec.full_name, respawn, spec.essential, ended)]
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


def _running_nodes(context: LaunchContext) -> launch_arguments.RunningNodes:
    """Return the record that all includes share; unlike a configuration, a global has no scope."""
    running = context.get_locals_as_dict().get('swarm_nodes') or launch_arguments.RunningNodes()
    context.extend_globals({'swarm_nodes': running})
    return running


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
        ros_arguments=['--disable-external-lib-logs'],
        additional_env=environment,
    )


def _on_exit(
    process: ExecuteProcess,
    name: str,
    respawn: bool,
    essential: bool,
    ended: Callable[[], None] = lambda: None,
) -> Action:
    """Prevent useless restarts, and shut down the launch when an essential process exits."""

    def exited(event: ProcessExited, context: LaunchContext) -> list[Action] | None:
        misconfigured = event.returncode == EXIT_CONFIGURATION
        if context.is_shutdown:
            return None
        if misconfigured or not respawn:
            ended()
        if essential and (misconfigured or not respawn):
            if event.returncode:
                # Only an exception makes `ros2 launch` exit with a nonzero code.
                raise RuntimeError(f'{name} failed with exit code {event.returncode}')
            return [Shutdown(reason=f'{name} has ended')]
        if not misconfigured:
            return None
        return [
            LogInfo(msg=f'{name} is not restarted: fix the error that it reported first'),
            EmitEvent(event=ShutdownProcess(process_matcher=matches_action(process))),
        ]

    return RegisterEventHandler(OnProcessExit(target_action=process, on_exit=exited))
