"""
Label and preprocessing files that transformers and timm store next to a model.

Their ONNX exports have no metadata of their own.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
import json
from pathlib import Path
from typing import Any

from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.labels import config_labels
from swarm_consensus.inference.metadata import Metadata, PixelRange
from swarm_consensus.inference.shapes import Sides
from swarm_consensus.inference.spec import (
    Activation,
    CentreCrop,
    Color,
    Fit,
    ModelTask,
    Resize,
    exact_fraction,
)

CONFIG = 'config.json'
PREPROCESSOR = 'preprocessor_config.json'
# Exports for the browser keep the model in this subdirectory.
SUBDIRECTORY = 'onnx'
BYTES_MAX = 10_000_000
SIDE_MAX = 16_384  # px

# The activation of the class logits for each `model_type` of transformers.
_ACTIVATIONS = {
    **dict.fromkeys(('detr', 'table-transformer', 'yolos'), Activation.SOFTMAX),
    **dict.fromkeys(
        ('conditional_detr', 'd_fine', 'dab-detr', 'deformable_detr', 'deimv2', 'deta', 'lw_detr'),
        Activation.SIGMOID,
    ),
    **dict.fromkeys(('rf_detr', 'rt_detr', 'rt_detr_v2'), Activation.SIGMOID),
}
# transformers writes the numbers of Pillow's filters, and timm their names.
_FILTERS = {
    **dict.fromkeys((0, 'nearest'), Resize.NEAREST),
    **dict.fromkeys((2, 4, 5, 'bilinear', 'box', 'hamming'), Resize.BILINEAR_ANTIALIAS),
    **dict.fromkeys((1, 3, 'lanczos', 'bicubic'), Resize.BICUBIC_ANTIALIAS),
}
_TIMM_FITS = {'center': Fit.CROP, 'squash': Fit.STRETCH, 'border': Fit.LETTERBOX}
# Old configurations give `size` as one number. For these processors it means a square, even though
# they crop afterwards; for other cropping processors it is the shorter side.
_SQUARE_PROCESSORS = ('beit', 'deit')
# ConvNeXt's processor, which ResNet also uses, does not crop at this size or above.
_CONVNEXT_UNCROPPED = 384


def hub_directory(model: Path) -> Path:
    """Return the directory with the files that belong to a model."""
    directory = model.parent
    if directory.name == SUBDIRECTORY and not (directory / CONFIG).is_file():
        return directory.parent
    return directory


def with_files_beside(metadata: Metadata, model: Path, task: ModelTask) -> Metadata:
    """
    Add the settings from the transformers or timm files next to a model.

    :raises ModelError: a preprocessing file is invalid.
    """
    directory = hub_directory(model)
    config = _read(directory / CONFIG)
    # Many programs have a file of this name, so unknown content is not an error.
    if not isinstance(config, dict):
        config = {}
    labels = config_labels(config)
    timm = 'pretrained_cfg' in config or {'architecture', 'input_size'} <= set(config)
    if labels or timm:
        count = config.get('num_classes') if timm else None
        names = config.get('id2label')
        # Gaps leave the number of outputs open: the classes may merely count from 1.
        has_gaps = isinstance(names, dict) and 0 < len(names) < len(labels)
        if labels and not has_gaps:
            count = len(labels)
        metadata = replace(
            metadata,
            labels=labels,
            class_count=count if isinstance(count, int) else 0,
            activation=_ACTIVATIONS.get(str(config.get('model_type')), metadata.activation),
            sources=(*metadata.sources, CONFIG),
        )
    path = directory / (CONFIG if timm else PREPROCESSOR)
    try:
        if timm:
            return _from_timm(metadata, config.get('pretrained_cfg', config))
        if path.exists():
            metadata = replace(metadata, sources=(*metadata.sources, PREPROCESSOR))
            return _from_transformers(metadata, _read(path), task)
    except (ArithmeticError, AttributeError, KeyError, TypeError, ValueError):
        raise ModelError(
            f'{path} does not describe the preprocessing of the model {model.name}: copy it again '
            "from the model's source, or remove it and set input_width, input_height, mean and "
            'std'
        ) from None
    return metadata


def _read(path: Path) -> Any:
    """Return the content of a JSON file, or None if it is missing or invalid."""
    try:
        if not path.is_file() or path.stat().st_size > BYTES_MAX:
            return None
        return json.loads(path.read_bytes())
    except (OSError, ValueError, RecursionError):
        return None


def _from_timm(metadata: Metadata, config: Mapping[str, Any]) -> Metadata:
    _, height, width = map(_side, config['input_size'])
    return replace(
        metadata,
        height=height,
        width=width,
        fit=_TIMM_FITS[config.get('crop_mode', 'center')],
        centre_crop=CentreCrop(exact_fraction(height, config.get('crop_pct') or 0.875)),
        resize=_FILTERS[config.get('interpolation', 'bicubic')],
        pixels=PixelRange(1.0, tuple(map(float, config['mean'])), tuple(map(float, config['std']))),
    )


def _from_transformers(metadata: Metadata, config: Mapping[str, Any], task: ModelTask) -> Metadata:
    metadata = replace(
        metadata,
        pixels=_pixels(config),
        resize=_FILTERS[config.get('resample', 2)],
        color=Color.BGR if config.get('do_flip_channel_order') else None,
    )
    size = config.get('size')
    if not config.get('do_resize', True) or size is None:
        return metadata
    if task is not ModelTask.DETECTION:
        return _classifier_size(metadata, config)
    if not isinstance(size, dict):
        size = {'shortest_edge': size, 'longest_edge': config.get('max_size')}
    if 'height' in size:
        return replace(metadata, height=_side(size['height']), width=_side(size['width']))
    if 'shortest_edge' not in size:
        return metadata
    shortest = _side(size['shortest_edge'])
    # Without a limit, a very narrow image would need an enormous input.
    sides = Sides(shortest, _side(size.get('longest_edge') or min(4 * shortest, SIDE_MAX)))
    # Until the first image arrives, assume the 4:3 of many cameras.
    height, width = sides.size_for(3, 4)
    return replace(metadata, height=height, width=width, sides=sides)


def _classifier_size(metadata: Metadata, config: Mapping[str, Any]) -> Metadata:
    """Add the input size and the centre crop of a classifier."""
    size = config['size']
    share = config.get('crop_pct')
    crop = config.get('crop_size') if config.get('do_center_crop', True) else None
    processor = str(config.get('image_processor_type') or config.get('feature_extractor_type'))
    if isinstance(size, dict):
        keeps_aspect = 'shortest_edge' in size
    else:
        keeps_aspect = bool(crop or share) and not processor.lower().startswith(_SQUARE_PROCESSORS)
    resized = _height_and_width(size)
    height, width = _height_and_width(crop) if crop else resized
    fraction = min(1.0, height / resized[0])
    if share and not crop and height >= _CONVNEXT_UNCROPPED:
        keeps_aspect = False
    elif share:
        fraction = exact_fraction(height, share)
    fit = Fit.CROP if keeps_aspect else Fit.STRETCH
    centre = CentreCrop(fraction, rounds_down=True)
    return replace(metadata, height=height, width=width, fit=fit, centre_crop=centre)


def _height_and_width(size: Any) -> tuple[int, int]:
    if isinstance(size, dict) and 'height' in size:
        return _side(size['height']), _side(size['width'])
    side = _side(size['shortest_edge'] if isinstance(size, dict) else size)
    return side, side


def _side(number: Any) -> int:
    if not 0 < int(number) <= SIDE_MAX:
        raise ValueError(number)
    return int(number)


def _pixels(config: Mapping[str, Any]) -> PixelRange:
    brightest = 255.0
    if config.get('do_rescale', True):
        brightest *= float(config.get('rescale_factor', 1 / 255))
    if not config.get('do_normalize', True):
        return PixelRange(brightest)
    mean, std = (tuple(map(float, config.get(name) or ())) for name in ('image_mean', 'image_std'))
    # EfficientNet's processor can subtract 1 first, and divide by the deviation twice.
    if config.get('rescale_offset'):
        mean = tuple(each + 1.0 for each in mean)
    if config.get('include_top'):
        std = tuple(each * each for each in std)
    return PixelRange(brightest, mean, std)
