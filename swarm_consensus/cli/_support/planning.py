"""Validates the nodes that `swarm up` is about to run, and writes their files."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
import json
import os
from pathlib import Path
import sys

from swarm_consensus.cli._support.console import log_variables
from swarm_consensus.cli._support.run_plan import READINESS, RefusedRun, RunPlan
from swarm_consensus.cli._support.running import already_running
from swarm_consensus.cli._support.validation import require_valid
from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.ros.processes.compose import members_command
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.settings.names.renaming import resolve_name
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.storage.errors import StorageError
from swarm_consensus.inference.manifest import DETECTIONS_NODE, INFERENCE_NODE
from swarm_consensus.operations.file_findings import start_warnings
from swarm_consensus.operations.setup.account import require_account

# The topic on which a loaded model publishes, unless it is a classifier.
_OUTPUT_TOPICS = {'detection': 'detections', 'regression': 'measurement'}


def plan_run(
    swarm: Swarm,
    specs: Sequence[NodeSpec],
    folder: Path,
    *,
    log_level: str,
    log_format: str,
    respawn: bool = True,
    programs: Sequence[ProcessCommand] = (),
) -> RunPlan | RefusedRun:
    """
    Return the plan to run nodes, or the reason not to.

    :param folder: existing directory for the files; it must remain while the nodes run.
    :param programs: additional processes, which inherit the nodes' middleware settings.
    """
    if running := already_running(swarm, specs):
        return RefusedRun(f'{swarm.file}: {running}', 1)
    robots = [spec.robot for spec in specs if spec.executable == CONSENSUS_NODE]
    try:
        require_account(swarm, robots, trust_sudo=True)
    except StorageError as error:
        return RefusedRun(str(error), 2)
    commands = node_commands(
        specs, folder, log_level=log_level, environment=log_variables(log_format), respawn=respawn
    )
    environment = commands[0].environment
    commands += [replace(x, environment={**environment, **x.environment}) for x in programs]
    # Validation imports the user's code, which may load the middleware.
    os.environ.update(environment)
    try:
        require_valid(swarm, specs)
    except SwarmFileError as error:
        return RefusedRun(str(error), 2)
    check = ('-m', 'swarm_consensus.cli._support.readiness', str(_awaited(swarm, specs, folder)))
    return RunPlan(
        swarm=swarm.name,
        log_name=specs[0].robot or specs[0].name,
        commands=tuple(commands),
        consensus={spec.robot: spec.label for spec in specs if spec.executable == CONSENSUS_NODE},
        readiness=ProcessCommand(
            READINESS, '', (sys.executable, *check), environment, signals_wait=True
        ),
        warnings=tuple(start_warnings(swarm, len(specs))),
        members_command=members_command(swarm, swarm.robots[0]),
        radio=any(spec.parameters.get('radio') for spec in specs),
    )


def _awaited(swarm: Swarm, specs: Sequence[NodeSpec], folder: Path) -> Path:
    """Write the arguments of `readiness.watch` to a file."""
    topics = {
        spec.robot: resolve_name('swarm_status', spec.namespace, swarm.topics)
        for spec in specs
        if spec.executable == CONSENSUS_NODE
    }
    answers = {
        spec.label: (
            resolve_name(
                _OUTPUT_TOPICS.get(str(spec.parameters.get('task')), 'belief'),
                spec.namespace,
                swarm.topics,
            ),
            spec.full_name,
        )
        for spec in specs
        if spec.executable in (INFERENCE_NODE, DETECTIONS_NODE)
    }
    file = folder / 'readiness.json'
    file.write_text(json.dumps({'topics': topics, 'answers': answers}), encoding='utf-8')
    return file
