"""Fit the settings of a subject and its models to labelled images, a video or a recording."""

from __future__ import annotations

import argparse
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path
import shlex
import sys
import textwrap

import numpy as np
from rich.progress import track

from swarm_consensus.cli._feed.formats import Format, format_of, require
from swarm_consensus.cli._feed.source import COMPRESSED_IMAGE, IMAGE, FeedError
from swarm_consensus.cli._support.live_console import live_console
from swarm_consensus.core.client.cli.arguments import file_name
from swarm_consensus.core.settings.problems import SwarmFileError, listed
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.inference.calibration import TEMPERATURE_MAX, TEMPERATURE_MIN
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.operations.calibration import recorded, report, video_report
from swarm_consensus.operations.calibration.belief_messages import things_in_messages
from swarm_consensus.operations.calibration.data_sets.things import (
    describes_data_set,
    presence_things,
    read_annotations,
)
from swarm_consensus.operations.calibration.examples import CalibrationError, Examples
from swarm_consensus.operations.calibration.image_files import PhotographedThing, find_things
from swarm_consensus.operations.calibration.label_names import OTHER_LABELS, LabelMatcher
from swarm_consensus.operations.calibration.numbers.study import (
    number_report,
    number_target,
    study_numbers,
)
from swarm_consensus.operations.calibration.plot import draw_study
from swarm_consensus.operations.calibration.settings_file import (
    EditedSubject,
    Edits,
    edits_of,
    write_edits,
    yaml_lines,
)
from swarm_consensus.operations.calibration.study import Requirement, calibrate
from swarm_consensus.operations.calibration.tables import read_table
from swarm_consensus.operations.calibration.target import (
    CalibrationTarget,
    ClassifierEntry,
    KeyValues,
    target_of,
)
from swarm_consensus.operations.calibration.video_study import VideoRun
from swarm_consensus.operations.calibration.visits import (
    LabelledPeriod,
    ScoreSeries,
    read_periods,
    true_visits,
)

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
        'things; for a subject with `detect`, also a YOLO, COCO or VOC data set, a video or a '
        'recording of a camera; or beliefs in a recording, a .csv or a .npz file; for numbers, '
        'a recording of the sensors',
    )
    parser.add_argument('--subject', help='the subject to calibrate, if there are several')
    parser.add_argument(
        '--truth',
        type=Path,
        metavar='FILE',
        help='CSV table with the true label of each file or thing; for a video, with the columns '
        '`start,end` of each time at which the object was there; or the COCO file or data.yaml of '
        'the images; for numbers, with the column `time` and one for each',
    )
    parser.add_argument(
        '--topic',
        help='the images or detections to use, if a recording has several; for numbers, the topic '
        'of the reference',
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
    if subject := _number_subject(swarm, arguments.subject):
        return _calibrate_numbers(arguments, swarm, subject)
    target = target_of(swarm, arguments.subject)
    plot = arguments.plot or Path(arguments.file).with_name('calibration.png')
    if plot.suffix.lower() != '.png' or not plot.parent.is_dir():
        raise CalibrationError(f'--plot must be a .png file in an existing directory, not {plot}')
    if not arguments.data.exists():
        raise CalibrationError(f'{arguments.data}: no such file or directory')
    if _is_filmed(arguments, target):
        return _calibrate_on_video(arguments, swarm, target, plot)
    if arguments.topic:
        raise CalibrationError('--topic is for the images of a recording; leave it out')
    return _calibrate_on_things(arguments, swarm, target, plot)


def _number_subject(swarm: Swarm, wanted: str | None) -> str:
    """Return the subject to calibrate if it has numbers, and otherwise ''."""
    subjects = swarm.subjects
    names = [name for name, keys in subjects.items() if keys.get('numbers')]
    if wanted in names:
        return str(wanted)
    if not names or any(keys.get('labels') for x, keys in subjects.items() if wanted in (None, x)):
        return ''
    if wanted is None and len(names) == 1:
        return names[0]
    others = [name for name, keys in subjects.items() if keys.get('labels')]
    raise CalibrationError(f'--subject must be one of: {listed(names + others)}')


def _calibrate_numbers(arguments: argparse.Namespace, swarm: Swarm, subject: str) -> int:
    for option in ('right', 'known_only', 'single_views', 'recorded_temperature', 'plot'):
        if getattr(arguments, option):
            raise CalibrationError(f'--{option.replace("_", "-")} is not for numbers; leave it out')
    if (arguments.truth is None) == (arguments.topic is None):
        raise CalibrationError(
            'numbers need one reference: --topic for a topic of the recording, or --truth for a '
            'CSV file with the column `time` and one for each number'
        )
    require('mcap', 'reading a recording')
    from swarm_consensus.cli._sensors.recorded_numbers import recorded_numbers

    target = number_target(swarm, subject)
    reference = arguments.truth or arguments.topic
    series = recorded_numbers(arguments.data, swarm, target, reference, _say)
    study = study_numbers(swarm, target, *series)
    for paragraph in number_report(study):
        _say(paragraph)
    print('', *yaml_lines(target, study.edits), '', sep='\n')
    if study.has_failed:
        _say(
            f'{swarm.file.name} was not changed, since the errors in the test are larger than '
            'these values allow. Record for longer, so that both halves have all conditions.'
        )
        return 1
    _offer_edits(arguments, swarm, target, study.edits)
    return 0


def _is_filmed(arguments: argparse.Namespace, target: CalibrationTarget) -> bool:
    """Return whether the data give a detector's scores over time, and not labelled things."""
    data = arguments.data
    found = format_of(data)
    if found is not Format.RECORDING:
        return found is Format.VIDEO and not data.is_dir()
    if not target.detects or arguments.right is not None:
        return False
    if arguments.truth:
        table = read_table(arguments.truth, ('start', 'end'), ('thing', 'label'))
        if 'start' not in table.columns:
            return False
    require('mcap', 'reading a recording')
    from swarm_consensus.cli._support.recorded_beliefs import DETECTIONS_TYPE, message_types

    has_model = any(entry.has_model for entry in target.classifiers)
    wanted = (IMAGE, COMPRESSED_IMAGE) if has_model else (DETECTIONS_TYPE,)
    return not message_types(data).isdisjoint(wanted)


def _calibrate_on_video(
    arguments: argparse.Namespace, swarm: Swarm, target: CalibrationTarget, plot: Path
) -> int:
    if not target.detects:
        raise CalibrationError(
            f'a video calibrates a subject with `detect`, which "{target.policy.name}" lacks; give '
            'a directory of labelled images'
        )
    if arguments.truth is None:
        raise CalibrationError(
            f'{arguments.data} needs --truth, a CSV file with the columns `start,end` and a row '
            'such as `0:07,0:19.5` for each time at which the object was there'
        )
    for option in ('right', 'known_only', 'single_views', 'recorded_temperature'):
        if getattr(arguments, option):
            raise CalibrationError(f'--{option.replace("_", "-")} is not for a video; leave it out')
    matcher = LabelMatcher(target.policy.labels, arguments.other_labels, _say)
    periods = read_periods(arguments.truth, matcher, _say)
    video = VideoRun(swarm, target, periods, _say)
    # The topics of the user's own detectors are used only if the robots run no model.
    entries = [entry for entry in target.classifiers if entry.has_model] or target.classifiers
    if len(entries) < len(target.classifiers):
        _say('Only the entries under `inference` are fitted, not those under `detections`.')
    target = replace(target, classifiers=tuple(entries))
    studies = []
    for entry in target.classifiers:
        study = video.study(entry, _scores(arguments, entry, target.policy.name, periods))
        studies.append(study)
        _say(video_report.video_summary(study))
        print('', *video_report.video_table(study), '', sep='\n')
        for paragraph in video_report.video_conclusion(study, arguments.risk):
            _say(paragraph)
    edits = {study.entry.path: study.fitted.keys for study in studies}
    print('', *yaml_lines(target, edits), '', sep='\n')
    video_report.draw_time_lines(studies).save(plot)
    print(f'The time line is in {plot}.')
    _offer_edits(arguments, swarm, target, edits)
    return 0


def _scores(
    arguments: argparse.Namespace,
    entry: ClassifierEntry,
    subject: str,
    periods: Sequence[LabelledPeriod],
) -> ScoreSeries:
    """Return the scores of a detector. The imports need onnxruntime or the messages of ROS."""
    if not entry.has_model:
        if format_of(arguments.data) is not Format.RECORDING:
            raise CalibrationError(
                'your own detector under `detections` cannot be run on a video; give a recording '
                'of its topic'
            )
        from swarm_consensus.cli._support.recorded_detections import recorded_scores

        return recorded_scores(arguments.data, arguments.topic, entry, subject)
    from swarm_consensus.cli._support.filmed_images import FilmedImages
    from swarm_consensus.operations.calibration.scoring import SubjectScorer

    images = FilmedImages(arguments.data, arguments.topic)
    if images.duration_s is not None:
        # Finds the mistakes of the table before the model runs for minutes.
        true_visits(periods, images.duration_s)
    return SubjectScorer(entry, subject, _say).watch(images.read())


def _calibrate_on_things(
    arguments: argparse.Namespace, swarm: Swarm, target: CalibrationTarget, plot: Path
) -> int:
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
    _offer_edits(arguments, swarm, target, edits)
    return 0


def _offer_edits(
    arguments: argparse.Namespace, swarm: Swarm, target: EditedSubject, edits: Edits
) -> None:
    if not arguments.write:
        _say(f'Add the lines to {swarm.file.name}, or run this again with --write.')
        return
    write_edits(swarm, target, edits)
    print(f'The lines are now in {swarm.file.name}. If the robots are already running:')
    if target.policy.numbers and target.classifiers:
        print('  restart them with this file, for the `deviation`; then')
    print(f'  run `swarm tune {shlex.quote(arguments.file)}`')


def _read_data(
    arguments: argparse.Namespace, target: CalibrationTarget
) -> tuple[CalibrationTarget, Examples, list[KeyValues]]:
    """Return the target for these data, the examples, and each classifier's corrections."""
    data = arguments.data
    random = np.random.default_rng(abs(arguments.seed))
    matcher = LabelMatcher(target.policy.labels, arguments.other_labels, _say)
    if describes_data_set(data) or (data.is_dir() and format_of(data) is not Format.RECORDING):
        # Imported late, because only images need onnxruntime.
        from swarm_consensus.operations.calibration.photographs import PhotographRun

        photographs = PhotographRun(target.for_images(), random, _say, _progress)
        examples = photographs.examples(_photographed_things(arguments, target, matcher))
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
            'No key of the model is fitted, because this subject needs images for that. The result '
            'holds only for the settings under `inference` with which the beliefs were made.'
        )
    return fitted, examples, [{} for _ in fitted.classifiers]


def _photographed_things(
    arguments: argparse.Namespace, target: CalibrationTarget, matcher: LabelMatcher
) -> list[PhotographedThing]:
    data = arguments.data
    truth = arguments.truth
    if target.detects and (annotations := read_annotations(data, truth, _say)):
        return presence_things(annotations, target.detected_classes, _say)
    if describes_data_set(data) or describes_data_set(truth):
        raise CalibrationError(
            f'a data set with boxes calibrates a subject with `detect`, which '
            f'"{target.policy.name}" lacks; give a directory of images for each label'
        )
    return find_things(data, truth, matcher, _say, single_views=arguments.single_views)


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
