"""
Lets a pushed file without preprocessing of its own keep that of the file in force.

Each node reports what its running file adds to swarm.yaml. A push copies that report into the log,
so a robot needs neither the old file nor the earlier pushes to get the same parameters.
"""

from __future__ import annotations

from collections.abc import Mapping
import math
from pathlib import Path
from typing import Any

import msgspec
import numpy as np

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.exported import find_metadata, recorded_pixels
from swarm_consensus.inference.loading import Network
from swarm_consensus.inference.metadata import RAW, UNIT, Metadata
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.model_files import NotOnnxError, read_graph_file
from swarm_consensus.inference.node.validation import validate_inference
from swarm_consensus.inference.pushed.offers import FileOffer, file_settings
from swarm_consensus.inference.regression import Regressor
from swarm_consensus.inference.spec import CentreCrop, ModelTask, Normalisation, Spec

_NUMBERS: dict[str, Any] = {'scale': 0.0, 'mean': [], 'std': []}
_NORMALISATION = ('normalisation', *_NUMBERS)
# The parameters that a file's metadata can fill in.
_RECORDED = ('color', 'input_width', 'input_height', 'resize', 'fit', 'mean', 'std')
_PARAMETERS = (
    *_RECORDED,
    *('normalisation', 'scale', 'layout', 'input_length', 'crop_fraction'),
    *('stretch_range', 'stretch_limits'),
)
# A field of `Spec` that travels with the parameters.
_CENTRE_CROP = 'centre_crop'
_ERROR_CHARACTERS_MAX = 200
_REMEDY = 'put its config.json beside it, or give `--set normalisation=...`, or mean and std'

_Values = Mapping[str, Any]


@value
class KeptPreprocessing:
    """
    What a file adds to the preprocessing of swarm.yaml. Its JSON is stored in the log.

    :param parameters: some of `_PARAMETERS`.
    :param source: where they came from at first.
    :param input: the kind of model that they suit.
    :param is_complete: False if the file's metadata says more than parameters can.
    """

    parameters: dict[str, Any]
    centre_crop: CentreCrop | None = None
    source: str = ''
    input: str = ''
    is_complete: bool = True


def spec_of(values: _Values) -> Spec:
    """Like `validate_inference`, for the values of a `FilePreprocessing`, also after encoding."""
    centre_crop = msgspec.convert(values.get(_CENTRE_CROP, {}), CentreCrop)
    return validate_inference({**values, _CENTRE_CROP: centre_crop})


def unreadable_report(error: Exception) -> str:
    """Return the report for a running file that can no longer be read."""
    source = f'the running file ({str(error)[:_ERROR_CHARACTERS_MAX]})'
    return msgspec.json.encode(KeptPreprocessing({}, source=source, is_complete=False)).decode()


class FilePreprocessing:
    """
    The preprocessing of one file on one node.

    :param original: the parameters of swarm.yaml.
    :raises ModelError: the file, or one beside it, cannot be read.
    :raises ValueError: the offer is invalid.
    :ivar values: all parameters for this file; see `spec_of`.
    :ivar stated: those that its push has set.
    """

    def __init__(self, original: _Values, offer: FileOffer) -> None:
        self._original = original
        self.stated = file_settings(offer.settings)
        if 'normalisation' in self.stated:
            # The numbers of swarm.yaml would replace it.
            self.stated = _NUMBERS | self.stated
        self.values = {**original, **offer.overrides(), **self.stated}
        spec = spec_of(self.values)
        self._name = Path(spec.model).name
        self._metadata = _read_metadata(spec)
        self._states_normalisation = any(name in self.stated for name in _NORMALISATION)
        self._keeps = not (self._states_normalisation or _has_own(self._metadata, spec.task))
        self._kept = _decode(offer.kept if self._keeps else '')
        self.values |= _overrides(self._kept) | self.stated
        if 'fit' in self.stated:
            self.values.pop(_CENTRE_CROP, None)

    def report(self, model: Network) -> str:
        """Return `RunnerStatus.preprocessing`, given this file's model."""
        pushed = self._kept.parameters | self.stated
        parameters = {name: pushed[name] for name in _PARAMETERS if name in pushed}
        sources = [self._kept.source] if self._kept.source else []
        if any(name in self.stated for name in _PARAMETERS):
            sources.append(f'--set for {self._name}')
        metadata = self._metadata
        # The conventions of a detector's family are left out: the next file has its own.
        is_recorded = any((metadata.pixels, metadata.fit, metadata.pads_corner))
        if is_recorded:
            declared = spec_of(self.values)
            for name in _RECORDED:
                if getattr(model.spec, name) != getattr(declared, name):
                    parameters[name] = getattr(model.spec, name)
            is_stated = model.spec.normalises or model.spec.normalisation is not None
            if metadata.pixels == UNIT and not is_stated and not _takes_integers(model):
                parameters['normalisation'] = Normalisation.UNIT
            sources.append(self._own_source())
        has_centre_crop = model.spec.centre_crop != CentreCrop() and (
            is_recorded or _CENTRE_CROP in self.values
        )
        is_scaled = model.spec.scale or model.spec.normalisation
        brightest = metadata.pixels.brightest if metadata.pixels and not is_scaled else 1.0
        is_complete = math.isclose(brightest, 1.0, rel_tol=1e-4) and metadata.sides is None
        if is_complete and not (parameters or has_centre_crop):
            return ''
        kept = KeptPreprocessing(
            parameters=parameters,
            centre_crop=model.spec.centre_crop if has_centre_crop else None,
            # Only the first and the last source are named, so that the text is bounded.
            source=' and '.join(dict.fromkeys([sources[0].split(' and ')[0], sources[-1]])),
            input=_input_kind(model),
            is_complete=is_complete,
        )
        return msgspec.json.encode(kept, order='sorted').decode()

    def check_kept(self, in_force: str) -> None:
        """Raise ModelError if this file would lose a part of `in_force`, this node's report."""
        if not self._keeps:
            return
        own = _decode(in_force)
        needs = 'it has no preprocessing of its own'
        if not own.is_complete:
            raise ModelError(f'{needs}, and that of {own.source} cannot be kept: {_REMEDY}')
        if own.parameters and not self._kept.source:
            raise ModelError(
                f'{needs}, and would lose that of {own.source}: {_REMEDY}. It is kept only if '
                'all robots are updated and have the same'
            )
        ours, theirs = (
            _as_json({**self._original, **_overrides(each)}) for each in (own, self._kept)
        )
        if ours != theirs:
            raise ModelError(f'{needs}, and the robots differ in theirs: {_REMEDY}')

    def check_model(self, model: Network, running: FilePreprocessing | None) -> None:
        """Raise ModelError if the preprocessing does not suit this file's model."""
        if self._kept.input not in ('', kind := _input_kind(model)):
            raise ModelError(
                f'it has no preprocessing of its own, and that of {self._kept.source} is for '
                f'{self._kept.input}, not for {kind}: {_REMEDY}'
            )
        # If swarm.yaml overrides the same metadata for the running file, that is intended.
        is_known = running is not None and running._metadata.pixels == self._metadata.pixels
        if self._is_overridden(model.spec) and not is_known:
            raise ModelError(
                f'swarm.yaml has another mean or std than {self._own_source()}: choose with '
                '`--set mean=... --set std=...`'
            )

    def describe(self, model: Network) -> str:
        """Return the part of a verdict that says what this file's model gets, and from where."""
        spec = model.spec
        used = [
            f'{name} {_numbers(getattr(spec, name))}' for name in _NUMBERS if getattr(spec, name)
        ]
        if self._states_normalisation:
            source = 'from --set'
        elif any(name in self._kept.parameters for name in _NORMALISATION):
            source = f'kept from {self._kept.source}'
        elif spec.normalisation or any(self._original[name] for name in _NUMBERS):
            source = 'from swarm.yaml'
        elif self._metadata.pixels is not None:
            source = f'from {self._own_source()}'
        else:
            source = 'by default'
        unscaled = f'normalisation {spec.normalisation.value}' if spec.normalisation else ''
        parts = [f'{", ".join(used) or unscaled or "no mean or std"} {source}']
        if spec.input.is_picture:
            fraction = spec.centre_crop.fraction
            centre = f' to {fraction:.3g}' if fraction < 1.0 else ''
            parts.append(f'{spec.color.value} by {spec.fit.value}{centre}, {spec.resize.value}')
        if self._kept.source and not source.startswith('kept'):
            parts.append(f'{", ".join(self._kept.parameters)} kept from {self._kept.source}')
        return '; '.join(parts)

    def with_source(self, refusal: str) -> str:
        """Add to the reason for a refusal that parameters were kept, which may be its cause."""
        if not self._kept.parameters:
            return refusal
        return f'{refusal} ({", ".join(self._kept.parameters)} kept from {self._kept.source})'

    def _own_source(self) -> str:
        files = ', '.join(self._metadata.sources)
        return f'{files} beside {self._name}' if files else f'the metadata of {self._name}'

    def _is_overridden(self, spec: Spec) -> bool:
        """Return whether swarm.yaml contradicts the normalisation that the file records."""
        pixels = recorded_pixels(self._metadata, spec.color)
        is_in_yaml = self._original['mean'] or self._original['std'] or spec.normalisation
        if pixels is None or self._states_normalisation or not is_in_yaml:
            return False
        is_raw = spec.normalisation is Normalisation.RAW
        if spec.normalisation and is_raw != math.isclose(pixels.brightest, RAW.brightest):
            return True
        pairs = ((spec.mean or 0.0, pixels.mean or 0.0), (spec.std or 1.0, pixels.std or 1.0))
        return not all(np.allclose(used, recorded, atol=1e-3) for used, recorded in pairs)


def _read_metadata(spec: Spec) -> Metadata:
    if not spec.input.is_picture:
        return Metadata()
    path = Path(spec.model).expanduser()
    try:
        properties = read_graph_file(path).properties
    except NotOnnxError:
        # onnxruntime also loads its own format, and explains any other.
        properties = {}
    metadata = find_metadata(path, properties, spec.task, False)
    # A classifier ignores files that were written for another number of classes.
    is_foreign = bool(spec.labels) and metadata.class_count not in (0, len(spec.labels))
    return Metadata() if is_foreign and spec.task is ModelTask.CLASSIFICATION else metadata


def _has_own(metadata: Metadata, task: ModelTask) -> bool:
    # The exporters of detectors record little, and rely on the conventions of their family.
    is_known_detector = task is ModelTask.DETECTION and (metadata.network or metadata.height)
    return bool(metadata.pixels or metadata.fit or is_known_detector)


def _decode(text: str) -> KeptPreprocessing:
    """Parse a report; raise ValueError if it is invalid."""
    if not text:
        return KeptPreprocessing({})
    try:
        kept = msgspec.json.decode(text, type=KeptPreprocessing)
    except (msgspec.DecodeError, RecursionError) as error:
        raise ValueError(f'the kept preprocessing is invalid: {error}') from None
    return replace(kept, parameters=file_settings(_as_json(kept.parameters)))


def _overrides(kept: KeptPreprocessing) -> dict[str, Any]:
    if kept.centre_crop is None:
        return dict(kept.parameters)
    return {**kept.parameters, _CENTRE_CROP: msgspec.to_builtins(kept.centre_crop)}


def _as_json(values: _Values) -> str:
    return msgspec.json.encode(values, order='sorted').decode()


def _input_kind(model: Network) -> str:
    if isinstance(model, Regressor):
        network = 'a regression'
    else:
        network = 'a classifier' if isinstance(model, LoadedModel) else model.layout.kind.value
    return f'{network} with {"integer" if _takes_integers(model) else "float"} input'


def _takes_integers(model: Network) -> bool:
    return model.preprocessor.buffer.dtype.kind != 'f'


def _numbers(given: float | tuple[float, ...]) -> str:
    return '/'.join(f'{number:.4g}' for number in np.atleast_1d(given))
