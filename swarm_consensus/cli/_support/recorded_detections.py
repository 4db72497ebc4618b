"""The scores that the user's own detector has published in a recording."""

from __future__ import annotations

from pathlib import Path

import numpy as np
from rclpy.serialization import deserialize_message
from vision_msgs.msg import Detection2DArray

from swarm_consensus.cli._support.recorded_beliefs import DETECTIONS_TYPE, opened_recording
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.inference.subjects.foreign_detections import foreign_detections
from swarm_consensus.operations.calibration.examples import CalibrationError
from swarm_consensus.operations.calibration.target import ClassifierEntry
from swarm_consensus.operations.calibration.visits import ScoreSeries, clock_text, due_images


def recorded_scores(
    path: Path, topic: str | None, entry: ClassifierEntry, subject: str
) -> ScoreSeries:
    """
    Return the best score of each message for a subject, at the time at which it was recorded.

    :raises CalibrationError: the topic is not clear, or detections_node could not use it.
    """
    try:
        source = foreign_detections(entry.values)[entry.answered(subject)]
    except ValueError as error:
        raise CalibrationError(f'the entry of {entry.name}: {error}') from error
    with opened_recording(path) as bag:
        topics = sorted(name for name, kind in +bag.counts if kind == DETECTIONS_TYPE)
    chosen = _chosen(path, topics, topic)
    scores: dict[float, float] = {}
    with opened_recording(path) as bag:
        records = bag.records([(chosen, DETECTIONS_TYPE)])
        timed = (((time_ns - bag.start_ns) / SECOND, data) for _, time_ns, data in records)
        for time_s, data in due_images(timed, entry.values['rate_max']):
            boxes = [
                [(result.hypothesis.class_id, result.hypothesis.score) for result in box.results]
                for box in deserialize_message(data, Detection2DArray).detections
            ]
            scores[time_s] = source.best_score(boxes)
            if source.problem:
                break
    if source.problem:
        raise CalibrationError(f'{chosen} at {clock_text(max(scores))}: {source.problem}')
    if not any(scores.values()):
        raise CalibrationError(f'{chosen} has no detection with a label of `detect`')
    return ScoreSeries(np.array(list(scores)), np.array(list(scores.values())), max(scores))


def _chosen(path: Path, topics: list[str], wanted: str | None) -> str:
    if not topics:
        raise CalibrationError(f"{path} has no Detection2DArray; record your detector's topic")
    matches = [name for name in topics if wanted is None or name.lstrip('/') == wanted.lstrip('/')]
    if len(matches) != 1:
        raise CalibrationError(f'choose the detections of {path} with --topic: {", ".join(topics)}')
    return matches[0]
