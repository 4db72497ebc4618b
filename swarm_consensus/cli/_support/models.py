"""Tests a swarm's models on this computer by loading them as the inference nodes will."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
import functools
import math
from pathlib import Path
from typing import Any

from swarm_consensus.cli._support.validation import named_nodes
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.belief_timing import MARGIN
from swarm_consensus.core.decide.policy.policy import evidence_age_limit_ns
from swarm_consensus.core.decide.policy.settings import SubjectSettings, serving
from swarm_consensus.core.decide.values.types import Gossip
from swarm_consensus.core.ros.processes.installation import install_command
from swarm_consensus.core.settings.swarm import Swarm, Values
from swarm_consensus.inference.accelerators.providers import CPU
from swarm_consensus.inference.errors import (
    FrameError,
    InvalidOutputError,
    MissingSettingError,
    ModelError,
    NonFiniteOutputError,
    with_model,
)
from swarm_consensus.inference.labels import abridged
from swarm_consensus.inference.manifest import INFERENCE_NODE
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS
from swarm_consensus.inference.subjects.questions import answered_subjects, grouped


@value
class ModelFindings:
    """
    Results of testing models, each with the affected nodes.

    :param wrong: errors about models that cannot run.
    :param doubtful: warnings about suspicious models.
    :param missing: those of the errors that a setting would decide.
    :param told: descriptions of the models and of what they detect in an image.
    :param run_times_s: the time for one run of each node's model, by the node's label.
    """

    wrong: list[str]
    doubtful: list[str]
    missing: list[MissingSettingError]
    told: list[str]
    run_times_s: dict[str, float]


def try_models(specs: Iterable[NodeSpec], picture: bytes | None = None) -> ModelFindings:
    """
    Load each model that the nodes use, and run it on synthetic input.

    :param picture: contents of an image file to run the image models on.
    """
    nodes = [spec for spec in specs if spec.executable == INFERENCE_NODE]
    if not nodes:
        return ModelFindings([], [], [], [], {})
    try:
        from swarm_consensus.inference.detection.detector import Detector, Thresholds
        from swarm_consensus.inference.inspection.picture_check import (
            describe_results,
            narrow_range_warning,
        )
        from swarm_consensus.inference.loading import Network, load
        from swarm_consensus.inference.spec import Spec, spec_from
    except ModuleNotFoundError as error:
        if error.name != 'onnxruntime':
            raise
        command = install_command('onnxruntime')
        untried = f'the models were not tried, as onnxruntime is missing: {command}'
        return ModelFindings([], [untried], [], [], {})

    missing: list[MissingSettingError] = []

    @functools.cache
    def tried(spec: Spec) -> tuple[bool, str, Network | None]:
        try:
            # The first run is slower than the others, so the second is timed.
            network = load(replace(spec, warm_up_runs=2))
        except ModelError as error:
            if isinstance(error, MissingSettingError):
                missing.append(error)
            return True, with_model(error, spec.model), None
        warnings = [network.info.fallback, *network.info.warnings]
        if picture is not None:
            # `told` reports an invalid image.
            with suppress(FrameError):
                warnings.append(narrow_range_warning(network.spec, picture))
        lines = [f'model {spec.model}: {warning}' for warning in warnings if warning]
        return False, '\n    '.join(lines), network

    @functools.cache
    def told(spec: Spec, temperature: float, thresholds: Thresholds, sighting_score: float) -> str:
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
                seen = describe_results(network, picture, temperature, thresholds, sighting_score)
                lines += [f'sees {each}' for each in seen]
            except (FrameError, InvalidOutputError, NonFiniteOutputError) as error:
                lines.append(f'sees nothing: {error}')
        return '\n    '.join(lines)

    wrong: dict[str, list[str]] = {}
    doubtful: dict[str, list[str]] = {}
    about: dict[str, list[str]] = {}
    run_times_s: dict[str, float] = {}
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
        about.setdefault(
            told(spec, values['temperature'], limits, values['sighting_score']), []
        ).append(node.label)
        run_times_s[node.label] = network.info.run_time
    return ModelFindings(
        wrong=_listed(wrong),
        doubtful=_listed(doubtful),
        missing=missing,
        told=_listed(about),
        run_times_s=run_times_s,
    )


def slow_model_warnings(
    swarm: Swarm, specs: Iterable[NodeSpec], run_times_s: Mapping[str, float]
) -> list[str]:
    """Return a warning for each model that is too slow on this computer for a subject."""
    warnings: dict[str, list[str]] = {}
    for node in specs:
        if node.label not in run_times_s:
            continue
        for answered in answered_subjects(node.parameters):
            subject = serving(swarm.subjects, answered)
            if not subject:
                continue
            if text := _too_slow(subject, swarm.subjects[subject], run_times_s[node.label]):
                warnings.setdefault(text, []).append(node.label)
    return _listed(warnings)


def _too_slow(subject: str, given: Values, run_time_s: float) -> str:
    """Return why the beliefs of a model would expire too early, or ''."""
    policy = SubjectSettings.from_values(given)
    limit_ns = evidence_age_limit_ns(
        policy.evidence_age_max_ns, policy.expires_after_ns, Gossip(policy.gossip)
    )
    limit_s = limit_ns / SECOND
    # A belief is one run old when it arrives. For a changing answer it must last until the next.
    is_final = policy.revise == 'never' and policy.level != 'fused'
    needed_s = run_time_s if is_final else 2 * run_time_s
    if not limit_ns or needed_s <= limit_s:
        return ''
    counts = 'never count' if run_time_s > limit_s else 'count only part of the time'
    keys = f'`subjects.{subject}.evidence_age_max`'
    if given.get('expires_after'):
        keys += ' (and `expires_after` above it)'
    return (
        f'the model takes {run_time_s:.2g} s on this computer, but beliefs about {subject!r} '
        f'expire after {limit_s:g} s, so they would {counts}. Unless the robot is faster, set '
        f'{keys} to at least {math.ceil(MARGIN * needed_s)} s, or use a smaller model or input'
    )


def _listed(found: dict[str, list[str]]) -> list[str]:
    return [f'{named_nodes(labels)}: {text}' for text, labels in found.items()]
