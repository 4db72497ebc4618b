"""
Shared parts of the export_*.py scripts, which run in an environment with PyTorch.

`python export_<tool>.py DIRECTORY NAME...` writes a subdirectory for each name, with model.onnx and
expected.json: the labels, and the tool's own results on the images in DIRECTORY. A name has the
form `<family>-<classes>[-<variant>]`.

A network with default random weights has nearly constant outputs. The functions here give it the
behaviour of a trained one: low scores on a blank image, and a few boxes on a photograph.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from importlib.metadata import version
import json
import math
from pathlib import Path
import shutil
import sys
import zlib

from PIL import Image
import skimage
import torch

# Photographs that ship with scikit-image, in three different aspect ratios.
PHOTOS = ('astronaut.png', 'chelsea.png', 'coffee.png', 'motorcycle_left.png', 'rocket.jpg')
RENDERED = Path(__file__).parents[2] / 'models' / 'images' / '1.jpg'
# Below our threshold of 0.25, so that each of our boxes has a counterpart.
SCORE_MIN = 0.2
# Our default `overlap_max`.
OVERLAP_MAX = 0.45
BLANK_LOGIT, LOGIT_MAX = -6.0, 3.0
# Candidates above SCORE_MIN for each object that a layer is fitted to.
BOXES_MAX = 25
BLANK_WEIGHT, RIDGE = 10.0, 0.01
# Small activations keep a deep random network nearly linear. With a gain of 1 it is chaotic, and
# rounding errors change its boxes.
BATCH_NORM_GAIN = 0.25

Photos = dict[str, Image.Image]


def class_names(classes: int) -> list[str]:
    return [f'thing_{number}' for number in range(classes)]


def blank_images() -> list[Image.Image]:
    return [Image.new('RGB', (320, 240), (level,) * 3) for level in (0, 114, 255)]


def calibrate_batch_norms(model: torch.nn.Module, batch, forward: Callable | None = None) -> None:
    """Set the statistics of each BatchNorm from this batch, so that the signal does not fade."""
    model.eval()
    for layer in model.modules():
        if isinstance(layer, torch.nn.BatchNorm2d):
            layer.reset_running_stats()
            layer.momentum = 1.0
            layer.weight.fill_(BATCH_NORM_GAIN)
            layer.train()
    (forward or model)(batch)
    model.eval()


def smooth_first_layer(model: torch.nn.Module) -> torch.nn.Conv2d:
    """
    Make the first convolution average over its window, and return it.

    Some tools resize in float, whereas we round to 8 bits. Random filters amplify that noise.
    """
    first = next(layer for layer in model.modules() if isinstance(layer, torch.nn.Conv2d))
    first.weight.copy_(first.weight.mean((2, 3), keepdim=True) * first.kernel_size[0])
    return first


def layer_inputs(layers: Sequence[torch.nn.Module], forward: Callable, batch) -> list[torch.Tensor]:
    """Return the input of each linear or convolutional layer, as [images, positions, features]."""
    seen = {layer: [] for layer in layers}

    def record(layer, inputs):
        (features,) = inputs
        if isinstance(layer, torch.nn.Conv2d):
            patches = torch.nn.functional.unfold(features, layer.kernel_size, 1, layer.padding)
            features = patches.transpose(1, 2)
        seen[layer].append(features.reshape(len(batch), -1, features.shape[-1]).double())

    hooks = [layer.register_forward_pre_hook(record) for layer in layers]
    forward(batch)
    for hook in hooks:
        hook.remove()
    return [torch.cat(seen[layer], 1) for layer in layers]


def spread(layer, features: torch.Tensor, deviation: float, bias, rows=slice(None)) -> None:
    """Give these outputs of a layer random weights, with this mean and deviation on `features`."""
    features = features.flatten(0, 1)
    weights = torch.randn(layer.weight[rows].flatten(1).shape, dtype=torch.double)
    weights *= deviation / (features @ weights.T).std(0)[:, None]
    _assign(layer, rows, weights, bias - weights @ features.mean(0))


def fit_scores(layer, photos, blanks, rows=slice(None), objects=1, ridge=RIDGE) -> None:
    """
    Fit these logits of a layer by least squares: high at a few positions, and low at all others.

    :param photos: the layer's input for the photographs; `blanks` is that for blank images.
    :param objects: number of positions in each photograph that get a high score.
    :param ridge: a higher value keeps the weights from amplifying rounding errors.
    """
    blanks = blanks.flatten(0, 1)
    centre = blanks.mean(0)
    photos = photos - centre
    moments = photos.flatten(0, 1).T @ photos.flatten(0, 1) / photos.shape[:2].numel()
    moments += BLANK_WEIGHT * torch.cov(blanks.T)
    moments += ridge * moments.diagonal().mean() * torch.eye(len(moments))
    inverse = torch.linalg.inv(moments)
    # The most unusual positions are the easiest to separate from the others.
    unusual = ((photos @ inverse) * photos).sum(2).topk(objects, dim=1).indices
    chosen = photos.take_along_dim(unusual[..., None], 1).flatten(0, 1)
    outputs = len(layer.bias[rows])
    # The first and the last class must occur, to show a label list that is shifted or too short.
    classes = torch.linspace(0, outputs - 1, len(chosen)).round().long()
    targets = torch.rand(len(chosen), outputs, dtype=torch.double)
    targets[range(len(chosen)), classes] = 3 * torch.rand(len(chosen)).double() - BLANK_LOGIT - 0.5
    kernel = chosen @ inverse @ chosen.T
    kernel += RIDGE * kernel.diagonal().diag()
    weights = (inverse @ chosen.T @ torch.linalg.solve(kernel, targets)).T
    # Saturated scores are equal, and suppression would choose among them at random.
    highest = (photos @ weights.T).amax((0, 1))
    weights *= ((LOGIT_MAX - BLANK_LOGIT) / highest.abs()).clamp(max=1.0)[:, None]
    # A crowded image would reach our `detections_max`.
    crowded = (photos @ weights.T).amax(2).topk(BOXES_MAX * objects, dim=1).values[:, -1].max()
    weights *= ((math.log(SCORE_MIN) - BLANK_LOGIT) / crowded.abs()).clamp(max=1.0)
    _assign(layer, rows, weights, BLANK_LOGIT - weights @ centre)


def _assign(layer, rows, weights: torch.Tensor, bias: torch.Tensor) -> None:
    layer.weight[rows] = weights.float().reshape(layer.weight[rows].shape)
    layer.bias[rows] = bias.float()


def detections(labels: Sequence[str], classes, scores, boxes) -> list:
    """Return a label, a score and the corners for each box."""
    rows = zip(classes.tolist(), scores.tolist(), boxes.tolist(), strict=True)
    return [(labels[int(number)], score, box) for number, score, box in rows if score > SCORE_MIN]


def write_expected(directory: Path, package: str, labels: Sequence[str], results: dict) -> None:
    """:param results: for each image, its `detections` or a classifier's probabilities."""
    expected = {'tool': f'{package} {version(package)}', 'labels': labels, 'results': results}
    (directory / 'expected.json').write_text(json.dumps(expected))


def load_photos(directory: Path) -> Photos:
    """Write the test images to a directory, and return them by file name."""
    directory.mkdir(parents=True, exist_ok=True)
    photos = {}
    for file in (*(Path(skimage.__file__).parent / 'data' / name for name in PHOTOS), RENDERED):
        photos[f'{file.stem}.png'] = Image.open(file).convert('RGB')
    # A portrait image is padded at its sides.
    photos['chelsea.png'] = photos['chelsea.png'].transpose(Image.Transpose.ROTATE_90)
    for name, photo in photos.items():
        if not (directory / name).exists():
            photo.save(directory / name, icc_profile=None)
    return photos


def main(export: Callable[[Path, str, int, str, Photos], None]) -> None:
    """Call `export(directory, family, classes, variant, photos)` for each name in the arguments."""
    root = Path(sys.argv[1]).resolve()
    photos = load_photos(root)
    for name in sys.argv[2:]:
        family, classes, *variant = name.split('-', 2)
        directory = root / name
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir()
        # The variants of a model have the same weights.
        torch.manual_seed(zlib.crc32(f'{family}-{classes}'.encode()))
        with torch.no_grad():
            export(directory, family, int(classes), ''.join(variant), photos)
