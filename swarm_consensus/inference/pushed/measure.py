"""
Measures a pushed file beside the running one. Use it in a process of its own (trial_process.py).

The models are loaded one after the other, and see the same messages.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
import math
from operator import attrgetter
from pathlib import Path
from typing import Any

import numpy as np
import psutil

from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.inference.detection.detector import Thresholds
from swarm_consensus.inference.errors import ModelError, describe_error
from swarm_consensus.inference.inspection.lazy_graph import read_graph
from swarm_consensus.inference.likelihood import as_logits
from swarm_consensus.inference.loading import Network, load
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.pushed.offers import describe_agreement
from swarm_consensus.inference.pushed.preprocessing import spec_of
from swarm_consensus.inference.regression import Regressor
from swarm_consensus.inference.spec import OutputKind
from swarm_consensus.inference.subjects.presence import SIGHTING_SCORE
from swarm_consensus.inference.trial import HeldOut, load_held_out, rejection_reason, score

# Without a limit from the user, a file may take this long, or SLOWER_MAX times as long as before.
FAST_S = 0.1
SLOWER_MAX = 2.0
# A held-out batch is preprocessed, and so fits only a model with the same of these settings.
_PREPROCESSING = attrgetter('layout', 'color', 'normalisation', 'scale', 'mean', 'std')

_Values = Mapping[str, Any]
# Writes one message into the input of a model; raises FrameError.
_Feed = Callable[[Network], None]


def checked_model(values: _Values, feeds: Sequence[_Feed]) -> tuple[Network, list[list[str]]]:
    """Return a model, and its labels for each message; raise ModelError if it fails."""
    model = load(spec_of(values))
    answers = []
    for feed in feeds:
        try:
            feed(model)
            answers.append(_labels_seen(model, values))
        except Exception as error:  # onnxruntime's errors have no common type.
            raise ModelError(f'it fails on a live image: {describe_error(error)}') from error
    return model, answers


def compare(
    new: _Values,
    running: _Values,
    original: _Values,
    feeds: Sequence[_Feed],
    time_max_s: float,
    stated: Collection[str] = (),
) -> str:
    """
    Return the measurements of a new model; raise ModelError if it must not replace the running one.

    :param original: the parameters of swarm.yaml, for which the held-out batch was made.
    :param stated: the parameters that the push has set.
    """
    before_mb = _peak_mb()
    model, answers = checked_model(new, feeds)
    memory_mb = _peak_mb() - before_mb
    if memory_mb > (free_mb := _available_mb()):
        raise ModelError(f'it needs {memory_mb:.0f} MB, and leaves only {free_mb:.0f} MB free')
    try:
        old_model, old_answers = checked_model(running, feeds)
    except ModelError as error:
        # A broken model must not block its own replacement.
        return (
            f'{_timing(model, math.nan, time_max_s or math.inf)}; the running file fails: {error}'
        )
    timing = _timing(model, old_model.info.run_time, time_max_s)
    found = [f'{len(model.spec.labels)} labels', timing, f'{memory_mb:.0f} MB']
    if isinstance(model, Regressor):
        # The deviation of swarm.yaml was measured for another file, so the verdict names it.
        return ', '.join(filter(None, [model.description, *found[1:], model.info.fallback]))
    if original['held_out']:
        found.append(_accuracy(model, old_model, original))
    same = sum(ours == theirs for ours, theirs in zip(answers, old_answers, strict=True))
    has_same_labels = set(model.spec.labels) == set(old_model.spec.labels)
    found.append(describe_agreement(same, len(feeds), has_same_labels=has_same_labels))
    if model.spec.detect:
        found.append(_fitted_key('sighting_score', SIGHTING_SCORE, new, running, stated))
    if isinstance(model, LoadedModel) and isinstance(old_model, LoadedModel):
        found.append(_fitted_key('temperature', 1.0, new, running, stated))
        if 'output_kind' not in (*stated, *model.spec.auto):
            _check_output_kind(model, old_model)
    return ', '.join(filter(None, [*found, model.info.fallback, *model.info.warnings]))


def _timing(model: Network, old_s: float, time_max_s: float) -> str:
    time_s = model.info.run_time
    timing = f'{time_s * MS_PER_S:.1f} ms an image (now {old_s * MS_PER_S:.1f})'
    limit_s = time_max_s or max(FAST_S, SLOWER_MAX * old_s)
    if time_s > limit_s:
        raise ModelError(f'too slow: {timing}, and --time-max is {limit_s * MS_PER_S:.0f} ms')
    return timing


def _fitted_key(
    key: str, default: float, new: _Values, running: _Values, stated: Collection[str]
) -> str:
    """Name a value that was fitted to another file, or is no longer used."""
    if key in stated or new[key] == running[key] == default:
        return ''
    return f'{key} {new[key]:g} from swarm.yaml (now {running[key]:g})'


def _check_output_kind(model: LoadedModel, old_model: LoadedModel) -> None:
    """Raise ModelError if the `output_kind` of swarm.yaml suited only the old file."""
    kind = model.spec.output_kind
    ending = _graph_ending(model)
    if (kind, ending) == (old_model.spec.output_kind, _graph_ending(old_model)):
        return
    is_single = model.has_single_output and kind is OutputKind.PROBABILITIES
    stated = OutputKind.SCORES if is_single else kind
    # Logits and the logarithms of probabilities give the same beliefs.
    alike = {None, OutputKind.LOGITS, OutputKind.LOG_PROBABILITIES}
    # The trial run has shown that probabilities sum to 1.
    if stated in (ending, OutputKind.PROBABILITIES) or {stated, ending} <= alike:
        return
    raise ModelError(
        f'output_kind is {kind.value!r}, but it ends in another way than the running file: say '
        f'what it gives, as in `--set output_kind={(ending or OutputKind.LOGITS).value}`'
    )


def _graph_ending(model: LoadedModel) -> OutputKind | None:
    """Return the meaning of the output by the activation that ends the graph, if there is one."""
    graph = read_graph(model.info.path)
    return graph.output_kind(model.info.output_name) if graph else None


def _labels_seen(model: Network, values: _Values) -> list[str]:
    """Run a model; return its most likely label, or the sorted labels of its detections."""
    labels = model.spec.labels
    if isinstance(model, Regressor):
        model.measure(model.run())
        return []
    if isinstance(model, LoadedModel):
        return [labels[int(as_logits(model.run(), model.spec.output_kind).argmax())]]
    thresholds = Thresholds(values['score_min'], values['overlap_max'], values['detections_max'])
    boxes = model.decode_boxes(model.run(), thresholds)
    if boxes.refused and not len(boxes.classes):
        raise ModelError(boxes.reason)
    return sorted(labels[number] for number in boxes.classes)


def _accuracy(model: Network, old_model: Network, original: _Values) -> str:
    assert isinstance(model, LoadedModel) and isinstance(old_model, LoadedModel)
    base = LoadedModel(spec_of(original))
    batch = load_held_out(Path(original['held_out']).expanduser(), base)
    names = [base.spec.labels[number] for number in batch.labels]
    scores = []
    for each in (model, old_model):
        if _input_of(each) != _input_of(base) or not set(names) <= set(each.spec.labels):
            return 'accuracy unknown (the held-out batch has another input or other labels)'
        truth = np.array([each.spec.labels.index(name) for name in names])
        scores.append(score(each, HeldOut(batch.inputs, truth)))
    new, old = scores
    if reason := rejection_reason(new, old, original['trial_margin']):
        raise ModelError(reason)
    return f'accuracy {new.accuracy:.3f} (now {old.accuracy:.3f})'


def _input_of(model: LoadedModel) -> object:
    buffer = model.preprocessor.buffer
    return buffer.shape, buffer.dtype, _PREPROCESSING(model.spec)


def _peak_mb() -> float:
    # psutil has no peak on Linux, and that of getrusage includes the parent's from before the exec.
    return int(Path('/proc/self/status').read_text().partition('VmHWM:')[2].split()[0]) / 1024


def _available_mb() -> float:
    return psutil.virtual_memory().available / 2**20
