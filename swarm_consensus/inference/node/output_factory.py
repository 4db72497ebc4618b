"""
Creates the output of inference_node for its kind of model.

Each output is imported only when it is needed, because its message types are slow to import.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.inference.loading import Network
from swarm_consensus.inference.node.output import InferenceOutput
from swarm_consensus.inference.preprocess import ImagePreprocessor
from swarm_consensus.inference.regression import Regressor
from swarm_consensus.inference.spec import ModelTask


def make_output(
    node: ManagedNode,
    robot: str,
    model: Network,
    values: Mapping[str, Any],
    belief_numbers: Iterator[int],
    *,
    report_now: Callable[[Mapping[str, str]], None],
) -> InferenceOutput:
    """Return the output, given the parameters of the node; see `DetectionOutput`."""
    if isinstance(model, Regressor):
        from swarm_consensus.inference.node.measurement_output import MeasurementOutput

        return MeasurementOutput(node, robot, model)
    beliefs = None
    thumbnails = None
    if model.spec.task is ModelTask.CLASSIFICATION or model.spec.detect:
        from swarm_consensus.inference.node.belief_output import BeliefOutput
        from swarm_consensus.inference.node.thumbnail_output import ThumbnailOutput

        if values['thumbnails'] and isinstance(model.preprocessor, ImagePreprocessor):
            thumbnails = ThumbnailOutput(node)
        beliefs = BeliefOutput(node, robot, model, belief_numbers, thumbnails)
        if not model.spec.detect:
            return beliefs
    from swarm_consensus.inference.detection.detector import Detector
    from swarm_consensus.inference.node.detection_output import DetectionOutput

    places = None
    if values['places'] != 'none':
        from swarm_consensus.inference.node.place_topics import PlaceTopics

        places = PlaceTopics(node, robot, values)
    zones = None
    if values['zones']:
        from swarm_consensus.inference.node.camera.zone_topics import ZoneTopics

        zones = ZoneTopics(node, robot, values, thumbnails)
    assert isinstance(model, Detector)
    return DetectionOutput(node, model, places, beliefs, zones, thumbnails, report_now=report_now)
