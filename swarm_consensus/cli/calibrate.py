"""Fit temperature, correlation and confidence to labelled images or beliefs."""

from __future__ import annotations

import argparse
from collections.abc import Iterable, Sequence
from pathlib import Path
import shlex
import sys
import textwrap

import numpy as np
from rich.progress import track

from swarm_consensus.cli._feed.formats import Format, format_of, require
from swarm_consensus.cli._feed.source import FeedError
from swarm_consensus.cli._support.live_console import live_console
from swarm_consensus.core.cli.arguments import file_name
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.inference.calibration import TEMPERATURE_MAX, TEMPERATURE_MIN
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.operations.calibration import recorded, report
from swarm_consensus.operations.calibration.belief_messages import things_in_messages
from swarm_consensus.operations.calibration.examples import CalibrationError, Examples
from swarm_consensus.operations.calibration.image_files import PhotographedThing, find_things
from swarm_consensus.operations.calibration.label_names import OTHER_LABELS, LabelMatcher
from swarm_consensus.operations.calibration.plot import draw_study
from swarm_consensus.operations.calibration.settings_file import edits_of, write_edits, yaml_lines
from swarm_consensus.operations.calibration.study import Requirement, calibrate
from swarm_consensus.operations.calibration.target import CalibrationTarget, KeyValues, target_of

GROUP = 'set up'
MANUAL = 'calibration.md'

_COLUMNS = 100


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('file', type=file_name, help='path of the swarm.yaml')
    parser.add_argument(
        'data',
        type=Path,
        help='directory with a directory of images for each label, and `unknown` for other '
        'things; or beliefs in a recording, a .csv or a .npz file',
    )
    parser.add_argument('--subject', help='the subject to calibrate, if there are several')
    parser.add_argument(
        '--truth', type=Path, metavar='CSV', help='table with the true label of each file or thing'
    )
    parser.add_argument(
        '--right',
        type=_share,
        metavar='SHARE',
        help='choose `confidence` so that this share of the DECIDED answers is right, such as 95%%',
    )
    parser.add_argument(
        '--risk',
        type=_share,
        default=0.05,
        metavar='SHARE',
        help='accepted probability of a false guarantee (default: 5%%)',
    )
    parser.add_argument(
        '--known-only', action='store_true', help='do not count decided unknown things as wrong'
    )
    parser.add_argument(
        '--other-labels',
        choices=OTHER_LABELS,
        default='refuse',
        help='treatment of things with a label that the subject lacks (default: refuse)',
    )
    parser.add_argument(
        '--single-views',
        action='store_true',
        help="each image shows another thing; by default, a label's subdirectory is one thing",
    )
    parser.add_argument(
        '--recorded-temperature',
        type=_temperature,
        nargs='+',
        default=(),
        metavar='NUMBER',
        help='`temperature` of each classifier while the beliefs were recorded',
    )
    parser.add_argument('--seed', type=int, default=0, help='seed of the split and of the crops')
    parser.add_argument(
        '--plot',
        type=Path,
        metavar='PNG',
        help='file for the plots (default: calibration.png beside the swarm.yaml)',
    )
    parser.add_argument('--write', action='store_true', help='put the result into the swarm.yaml')


def _number(text: str) -> float:
    try:
        return float(text.replace(',', '.'))
    except ValueError:
        raise argparse.ArgumentTypeError(f'"{text}" is not a number') from None


def _share(text: str) -> float:
    share = _number(text[:-1]) / 100 if text.endswith('%') else _number(text)
    if not 0.0 < share < 1.0:
        raise argparse.ArgumentTypeError('must be above 0% and below 100%, written as 95% or 0.95')
    return share


def _temperature(text: str) -> float:
    temperature = _number(text)
    if not TEMPERATURE_MIN <= temperature <= TEMPERATURE_MAX:
        raise argparse.ArgumentTypeError(f'must be from {TEMPERATURE_MIN} to {TEMPERATURE_MAX}')
    return temperature


def run(arguments: argparse.Namespace) -> int:
    """Run the verb; the exit code is 1 if the wanted share cannot be guaranteed."""
    try:
        return _calibrate(arguments)
    except BrokenPipeError:
        raise
    except (CalibrationError, FeedError, ModelError, SwarmFileError, OSError) as error:
        print(error, file=sys.stderr)
        return 2


def _calibrate(arguments: argparse.Namespace) -> int:
    # Recorded beliefs need no model files.
    swarm = load_swarm(arguments.file, robots=())
    target = target_of(swarm, arguments.subject)
    plot = arguments.plot or Path(arguments.file).with_name('calibration.png')
    if plot.suffix.lower() != '.png' or not plot.parent.is_dir():
        raise CalibrationError(f'--plot must be a .png file in an existing directory, not {plot}')
    target, examples, corrections = _read_data(arguments, target)
    _say(report.data_summary(examples))
    requirement = Requirement(arguments.right, arguments.risk, arguments.known_only)
    study = calibrate(target, examples, requirement, _say)
    print('', *report.table_lines(study), '', sep='\n')
    for paragraph in report.conclusion(study):
        _say(paragraph)
    edits = edits_of(study, corrections)
    print('', *yaml_lines(target, edits), '', sep='\n')
    draw_study(study).save(plot)
    print(f'The plots are in {plot}.')
    if study.has_failed:
        _say(f'{swarm.file.name} was not changed. Without --right, --write adds the lines above.')
        return 1
    if not arguments.write:
        _say(f'Add the lines to {swarm.file.name}, or run this again with --write.')
        return 0
    write_edits(swarm, target, edits)
    print(f'The lines are now in {swarm.file.name}. If the robots are already running:')
    if target.classifiers:
        print('  restart them with this file, for the lines under `inference`')
    print(f'  run `swarm tune {shlex.quote(arguments.file)}`, for the lines under `subjects`')
    return 0


def _read_data(
    arguments: argparse.Namespace, target: CalibrationTarget
) -> tuple[CalibrationTarget, Examples, list[KeyValues]]:
    """Return the target for these data, the examples, and each classifier's corrections."""
    data = arguments.data
    if not data.exists():
        raise CalibrationError(f'{data}: no such file or directory')
    random = np.random.default_rng(abs(arguments.seed))
    matcher = LabelMatcher(target.policy.labels, arguments.other_labels, _say)
    if data.is_dir() and format_of(data) is not Format.RECORDING:
        # Imported late, because only images need onnxruntime.
        from swarm_consensus.operations.calibration.photographs import PhotographRun

        photographs = PhotographRun(target.for_images(), random, _say, _progress)
        things = find_things(
            data, arguments.truth, matcher, _say, single_views=arguments.single_views
        )
        examples = photographs.examples(things)
        return photographs.target, examples, photographs.corrections
    fitted = target.for_beliefs()
    if fitted != target and arguments.recorded_temperature:
        raise CalibrationError(
            'these beliefs are used as they are; leave out --recorded-temperature'
        )
    if data.suffix.lower() == '.npz':
        if arguments.truth or arguments.recorded_temperature:
            raise CalibrationError('a .npz file takes neither --truth nor --recorded-temperature')
        examples = recorded.read_logits(data, target, matcher, random)
    else:
        beliefs = _read_beliefs(data, arguments.truth, target, matcher)
        examples = recorded.recorded_examples(beliefs, matcher, random, _say)
        examples = recorded.without_temperature(examples, fitted, arguments.recorded_temperature)
    if not target.classifiers:
        _say('No temperature is fitted, because the subject has no classifier under `inference`.')
    elif not fitted.classifiers:
        _say(
            'No temperature is fitted, because this subject needs images for that. The result '
            'holds only for the settings under `inference` with which the beliefs were made.'
        )
    return fitted, examples, [{} for _ in fitted.classifiers]


def _read_beliefs(
    data: Path, truth: Path | None, target: CalibrationTarget, matcher: LabelMatcher
) -> recorded.RecordedThings:
    if format_of(data) is not Format.RECORDING:
        return recorded.read_belief_table(data, truth, target, matcher, _say)
    if truth is None:
        raise CalibrationError(
            'a recording needs --truth, a CSV file with the columns `thing,label` or '
            '`start,end,label`'
        )
    require('mcap', 'reading a recording')
    from swarm_consensus.cli._support.recorded_beliefs import belief_messages

    return things_in_messages(belief_messages(data), truth, target, _say)


def _say(text: str) -> None:
    print(textwrap.fill(text, _COLUMNS, break_long_words=False, break_on_hyphens=False), flush=True)


def _progress(things: Sequence[PhotographedThing], title: str) -> Iterable[PhotographedThing]:
    return track(things, title, console=live_console(sys.stderr))
