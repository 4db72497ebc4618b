"""Check a swarm.yaml, its models and its missions, and list what it starts."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
import os
from pathlib import Path
import sys

from swarm_consensus.cli._support.models import slow_model_warnings, try_models
from swarm_consensus.cli._support.running_policies import compare_with_running, robot_running_here
from swarm_consensus.cli._support.validation import validate_nodes
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.client.cli.arguments import file_name
from swarm_consensus.core.client.cli.input import PICTURE_FILE, read_file
from swarm_consensus.core.decide.policy.policy import quorum_of
from swarm_consensus.core.decide.policy.settings import SubjectSettings
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.domains import domain_for, link_domain
from swarm_consensus.core.ros.processes.parameter_file import parameter_yaml
from swarm_consensus.core.settings.exposure import Exposure, exposure_of
from swarm_consensus.core.settings.problems import Problem, SwarmFileError
from swarm_consensus.core.settings.schema import schemas
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_checks import file_warning, mistaken_settings
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.features.fleet.site.zones import (
    NOT_SURVEYED,
    FileZone,
    coverage_summary,
    file_zones,
    zone_summary,
)
from swarm_consensus.features.measurements.manifest import MEASUREMENT_NODE
from swarm_consensus.inference.labels import abridged
from swarm_consensus.operations.airtime_estimate import estimate_airtime
from swarm_consensus.operations.file_findings import check_findings, start_warnings, warning_line
from swarm_consensus.operations.network_findings import machine_warnings
from swarm_consensus.simulation.node.simulated import simulated

GROUP = 'set up'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('file', type=file_name, help='path of the swarm.yaml')
    parser.add_argument(
        '--robot', help="check only this robot; other robots' model files need not exist"
    )
    parser.add_argument(
        '--picture',
        type=file_name,
        metavar='FILE',
        help='run the models on this JPEG or PNG and print the results',
    )
    parser.add_argument(
        '--recording',
        type=Path,
        metavar='BAG',
        help='try the `measurements`, and the models with a `window`, on this rosbag2',
    )
    parser.add_argument('--nodes', action='store_true', help='print all settings of each node')
    parser.add_argument(
        '--running',
        action='store_true',
        help='compare the policies with those in force, even if no robot runs on this machine; '
        'exit with 1 unless they are the same. Also report what fixed cameras see of each zone, '
        'and try the `measurements` and windows on their topics',
    )
    parser.add_argument(
        '--as',
        dest='key_name',
        default='',
        metavar='NAME',
        help="name of the station's key for that comparison, if this machine has several",
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    try:
        robots = None if arguments.robot is None else [arguments.robot]
        swarm = load_swarm(arguments.file, robots=robots)
    except SwarmFileError as error:
        print(error, file=sys.stderr)
        print(_counted(len(error.problems)), file=sys.stderr)
        return 2
    specs = compose(swarm, arguments.robot)
    picture = None
    if arguments.picture is not None:
        try:
            picture = read_file(Path(arguments.picture), PICTURE_FILE)
        except ValueError as error:
            print(error, file=sys.stderr)
            return 2
    world = simulated(swarm)[:1] if swarm.simulation else []
    nodes = validate_nodes(swarm, [*specs, *world])
    models = try_models(nodes.valid, picture)
    doubts = [_shown(swarm, each) for each in nodes.warnings] + models.doubtful
    doubts += slow_model_warnings(swarm, nodes.valid, models.run_times_s)
    for doubt in doubts:
        print(doubt, file=sys.stderr)
    wrong = [_shown(swarm, each) for each in nodes.errors] + models.wrong
    wrong += [f'{swarm.file.name}: {each}' for each in mistaken_settings(swarm)]
    if wrong:
        print('\n'.join(wrong), file=sys.stderr)
        print(_counted(len(wrong)), file=sys.stderr)
        return 2
    for line in (*_summary(swarm, specs), *(f'  {told}' for told in models.told)):
        print(line)
    local = robot_running_here(swarm)
    zones = file_zones(swarm)
    for line in _zone_lines(swarm, zones):
        print(f'  {line}')
    if zones and not (arguments.running or local):
        print(f'  {NOT_SURVEYED}')
    airtime = estimate_airtime(swarm)
    if len(swarm.robots) > 1:
        print(f'  {airtime.summary()}')
    findings = check_findings(swarm, {spec.robot for spec in specs})
    for warning in (
        *(file_warning(swarm, x) for x in machine_warnings(swarm.network, os.environ)),
        *start_warnings(swarm, len(specs)),
        *(file_warning(swarm, x) for x in airtime.warnings()),
        *(warning_line(swarm, x) for x in findings),
    ):
        print(warning, file=sys.stderr)
    if arguments.nodes:
        for spec in specs:
            print()
            print(_node(spec), end='')
    return _check_with_robots(arguments, swarm, specs, zones, local)


def _check_with_robots(
    arguments: argparse.Namespace,
    swarm: Swarm,
    specs: Sequence[NodeSpec],
    zones: Sequence[FileZone],
    local: str | None,
) -> int:
    """Compare the file with a recording and with running robots; return the exit code."""
    sensors = [x for x in specs if x.executable == MEASUREMENT_NODE or x.parameters.get('window')]
    codes = [0]
    if arguments.recording is not None:
        codes.append(_check_recording(sensors, arguments.recording))

    def survey(domains: Sequence[int | None]) -> None:
        _print_coverage(zones, domains)
        if sensors and arguments.recording is None:
            # Imported late, since it needs ROS.
            from swarm_consensus.cli._sensors.survey import check_running

            # The last domain is that of the robots on this host; a station passes on no sensor.
            codes.append(check_running(sensors, domains[-1]))

    if arguments.running:
        code = compare_with_running(swarm, arguments.robot or local, arguments.key_name, survey)
        codes.append(code)
    elif local and swarm.subjects:
        # A difference is only a warning, since a file is checked before it is applied.
        compare_with_running(swarm, local, arguments.key_name, survey)
    return max(codes)


def _check_recording(sensors: Sequence[NodeSpec], path: Path) -> int:
    from swarm_consensus.cli._feed.formats import require
    from swarm_consensus.cli._feed.source import FeedError
    from swarm_consensus.cli._sensors.survey import check_recording
    from swarm_consensus.operations.calibration.examples import CalibrationError

    try:
        if not sensors:
            raise FeedError('--recording needs `measurements`, or a model with a `window`')
        require('mcap', 'reading a recording')
        return check_recording(sensors, path)
    except (CalibrationError, FeedError) as error:
        print(error, file=sys.stderr)
        return 2


def _zone_lines(swarm: Swarm, zones: Sequence[FileZone]) -> list[str]:
    site = site_settings(swarm).load() if zones else None
    return [line for zone in zones for line in zone_summary(zone, site.floor if site else None)]


def _print_coverage(zones: Sequence[FileZone], domains: Sequence[int | None]) -> None:
    """Print what the running fixed cameras see of each zone."""
    if not zones:
        return
    # Imported late, since it needs ROS.
    from swarm_consensus.features.fleet.site.cli.cameras import survey_cameras

    survey = survey_cameras(zones, domains)
    for zone in zones:
        for line in coverage_summary(zone, survey):
            print(f'  {line}')


def _shown(swarm: Swarm, problem: Problem) -> str:
    return problem.located(swarm.source.file) if problem.line else problem.message


def _counted(problems: int) -> str:
    return f'{problems} problem{"s" if problems != 1 else ""}'


def _summary(swarm: Swarm, specs: list[NodeSpec]) -> list[str]:
    lines = [f'{swarm.file.name} is valid: swarm {swarm.name}']
    for robot in swarm.robots:
        nodes = [spec.name for spec in specs if spec.robot == robot.name]
        if nodes:
            lines.append(f'  {robot.namespace}: {", ".join(nodes)}')
    if swarm.network.discovery == 'subnet' and swarm.network.domain_id < 0:
        lines.append(
            '  shares its DDS domain with all others on the network: if other robots may have the '
            'same names,\n'
            f'    separate them with `network: {{domain_id: {domain_for(swarm.name)}}}`'
        )
    if exposure_of(swarm.network) is Exposure.CLOSED:
        lines.append('  is closed: other hosts need a key')
    if swarm.network.link != 'shared':
        where = swarm.network.graph_interface or 'loopback'
        lines.append(
            f'  connects its robots by the {swarm.network.link} link in domain '
            f'{link_domain(swarm.network)}; the ROS graph of its nodes is on {where}'
        )
    if swarm.keys_folder:
        lines.append(f'  signs and encrypts with the keys in {swarm.keys_folder}')
    lines += [f'  decides {subject} {_answers(swarm, subject)}' for subject in swarm.subjects]
    return lines + [f'  {line}' for schema in schemas() for line in schema.summary(swarm)]


def _answers(swarm: Swarm, subject: str) -> str:
    """Describe the possible answers of a subject."""
    policy = SubjectSettings.from_values(swarm.subjects[subject])
    if policy.numbers:
        return f'as the numbers {", ".join(policy.numbers)}'
    if not policy.labels:
        return 'by proposals'
    among = f'among {abridged(policy.labels)}'
    if policy.fusion != ANY:
        return among
    absent, present = policy.labels
    if policy.zone:
        return f'{among}: {absent} needs the whole zone to be seen, by any robots together'
    robots = quorum_of(policy.quorum, len(swarm.robots), ANY)
    return f'{among}: {present} needs one sure robot, and {absent} needs {robots}'


def _node(spec: NodeSpec) -> str:
    lines = [f'# {spec.package} {spec.executable}']
    lines += [f'# {name}={value}' for name, value in sorted(spec.environment.items())]
    lines += [f'# {old} -> {new}' for old, new in spec.remappings]
    return '\n'.join(lines) + '\n' + parameter_yaml(spec.full_name, spec.parameters)
