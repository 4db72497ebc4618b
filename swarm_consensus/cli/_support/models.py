"""Tests a swarm's models on this computer by loading them as the inference nodes will."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
import functools
from pathlib import Path
from typing import Any

from swarm_consensus.cli._support.validation import named_nodes
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.base.values import value
from swarm_consensus.inference.accelerators.providers import CPU
from swarm_consensus.inference.labels import abridged
from swarm_consensus.inference.manifest import INFERENCE_NODE
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS
from swarm_consensus.inference.subjects.questions import grouped


@value
class ModelFindings:
    """
    Results of testing models, each with the affected nodes.

    :param wrong: errors about models that cannot run.
    :param doubtful: warnings about suspicious models.
    :param assumed: warnings about models whose normalisation is not stated.
    :param told: descriptions of the models and of what they detect in an image.
    """

    wrong: list[str]
    doubtful: list[str]
    assumed: list[str]
    told: list[str]


def try_models(specs: Iterable[NodeSpec], picture: bytes | None = None) -> ModelFindings:
    """
    Load each model that the nodes use, and run it on synthetic input.

    :param picture: contents of an image file to run the image models on.
    """
    nodes = [spec for spec in specs if spec.executable == INFERENCE_NODE]
    if not nodes:
        return ModelFindings([], [], [], [])
    try:
        from swarm_consensus.inference.detection.detector import Detector, Thresholds
        from swarm_consensus.inference.dry_run import (
            assumed_normalisation,
            describe_results,
            dry_run,
            narrow_range_warning,
        )
        from swarm_consensus.inference.errors import (
            FrameError,
            InvalidOutputError,
            ModelError,
            NonFiniteOutputError,
            with_model,
        )
        from swarm_consensus.inference.loading import Network, load
        from swarm_consensus.inference.spec import Spec, spec_from
    except ModuleNotFoundError as error:
        if error.name != 'onnxruntime':
            raise
        missing = 'the models were not tried, as onnxruntime is missing: pip install onnxruntime'
        return ModelFindings([], [missing], [], [])

    @functools.cache
    def tried(spec: Spec) -> tuple[bool, str, Network | None]:
        try:
            network = load(replace(spec, warm_up_runs=1))
            doubt = '' if isinstance(network, Detector) else dry_run(network)
        except ModelError as error:
            return True, with_model(error, spec.model), None
        warnings = [network.info.fallback, *network.info.warnings]
        if picture is not None:
            # `told` reports an invalid image.
            with suppress(FrameError):
                warnings.append(narrow_range_warning(network.spec, picture))
        lines = [doubt, *(f'model {spec.model}: {warning}' for warning in warnings if warning)]
        return False, '\n    '.join(filter(None, lines)), network

    @functools.cache
    def told(spec: Spec, temperature: float, thresholds: Thresholds) -> str:
        """Describe a model and its results in several lines."""
        _, _, network = tried(spec)
        assert network is not None
        lines = [f'{Path(spec.model).name}: {network.description}']
        lines.append(f'model_hash: {network.info.sha256}')
        if spec.providers != (CPU,):
            lines.append(f'runs on {network.info.providers[0]}')
        if isinstance(network, Detector):
            lines.append(f'finds {abridged(network.published)}')
            asked = grouped(spec.detect).items()
            lines += [f'answers {subject} by {abridged(labels)}' for subject, labels in asked]
        if picture is not None:
            try:
                seen = describe_results(network, picture, temperature, thresholds)
                lines += [f'sees {each}' for each in seen]
            except (FrameError, InvalidOutputError, NonFiniteOutputError) as error:
                lines.append(f'sees nothing: {error}')
        return '\n    '.join(lines)

    findings: tuple[dict[str, list[str]], ...] = ({}, {}, {}, {})
    wrong, doubtful, assumed, about = findings
    defaults = {each.name: each.default for each in INFERENCE_PARAMETERS}
    for node in nodes:
        values: dict[str, Any] = {**defaults, **node.parameters}
        limits = Thresholds(values['score_min'], values['overlap_max'], values['detections_max'])
        try:
            spec = spec_from(values)
            fails, text, network = tried(spec)
        except ModelError as error:
            fails = True
            network = None
            text = str(error)
        if text:
            (wrong if fails else doubtful).setdefault(text, []).append(node.label)
        if network is None:
            continue
        if assumption := assumed_normalisation(network):
            assumed.setdefault(f'model {spec.model}: {assumption}', []).append(node.label)
        about.setdefault(told(spec, values['temperature'], limits), []).append(node.label)
    return ModelFindings(*map(_listed, findings))


def _listed(found: dict[str, list[str]]) -> list[str]:
    return [f'{named_nodes(labels)}: {text}' for text, labels in found.items()]
