"""
Exports models with Ultralytics, and quantizes some with onnxruntime; see export_common.py.

Ultralytics is under the AGPL. It is only run, in the environment of the exporters, and nothing that
it writes is shipped. The networks are built from its YAML files, with seeded random weights.
"""

from __future__ import annotations

import os
from pathlib import Path
import tempfile

# Ultralytics reads these at import. Offline, it sends no analytics and downloads nothing.
SETTINGS_DIRECTORY = tempfile.TemporaryDirectory()
os.environ.update(
    YOLO_OFFLINE='true', YOLO_AUTOINSTALL='false', YOLO_CONFIG_DIR=SETTINGS_DIRECTORY.name
)
# It starts a thread for each core. If they spin, a busy computer takes five times as long.
os.environ['OMP_WAIT_POLICY'] = 'PASSIVE'

import export_common as common  # noqa: E402
import numpy as np  # noqa: E402
import onnx  # noqa: E402
from onnxruntime import quantization  # noqa: E402
import torch  # noqa: E402
import ultralytics  # noqa: E402
from ultralytics.data.augment import LetterBox, classify_transforms  # noqa: E402

SIZE = 256
CONFIGS = {
    'yolov5u': 'yolov5n.yaml',
    'yolov8': 'yolov8n.yaml',
    'yolov9': 'yolov9t.yaml',
    'yolov10': 'yolov10n.yaml',
    'yolo11': 'yolo11n.yaml',
    'yolo12': 'yolo12n.yaml',
    'yolo26': 'yolo26n.yaml',
    'yolo11_seg': 'yolo11n-seg.yaml',
    'yolo11_pose': 'yolo11n-pose.yaml',
    'yolo26_seg': 'yolo26n-seg.yaml',
    'yolo26_pose': 'yolo26n-pose.yaml',
    'yolo11_cls': 'yolo11n-cls.yaml',
    # The decoder of RT-DETR on the smallest backbone.
    'rtdetr': 'yolov8n-rtdetr.yaml',
}
OPTIONS = {
    'end2end': {'nms': False},
    'nms': {'nms': True, 'conf': common.SCORE_MIN, 'iou': common.OVERLAP_MAX},
    'half': {'quantize': 16},
    'dynamic': {'dynamic': True},
    'wide': {'imgsz': (128, 224)},
    'full_size': {'imgsz': (640, 640)},
}
QUANTIZED = ('int8_static', 'int8_static_float_head', 'int8_dynamic')


def as_batch(images, family: str, size) -> torch.Tensor:
    if family.endswith('_cls'):
        return torch.stack([classify_transforms(size[0])(image) for image in images])
    resize = LetterBox(size, scale_fill=family == 'rtdetr')
    pixels = np.stack([resize(image=np.asarray(image)) for image in images])
    return torch.from_numpy(pixels).permute(0, 3, 1, 2) / 255


def fit_yolo_head(network, photos, blanks) -> None:
    head = network.model[-1]
    branches = [head.one2many, *([head.one2one] if hasattr(head, 'one2one_cv2') else [])]
    boxes = [level[-1] for branch in branches for level in branch['box_head']]
    scores = [level[-1] for branch in branches for level in branch['cls_head']]
    # Each side is about two cells from the centre, as a distance or as a distribution over bins.
    bias = -0.5 * torch.arange(head.reg_max).repeat(4) if head.reg_max > 1 else 2.0
    for layer, features in zip(boxes, common.layer_inputs(boxes, network, photos), strict=True):
        common.spread(layer, features, 0.3, bias)
    inputs = (common.layer_inputs(scores, network, batch) for batch in (photos, blanks))
    for layer, on_photos, on_blanks in zip(scores, *inputs, strict=True):
        common.fit_scores(layer, on_photos, on_blanks)


def fit_rtdetr_head(network, photos, blanks) -> None:
    head = network.model[-1]
    boxes = head.dec_bbox_head[-1].layers[-1]
    common.spread(boxes, *common.layer_inputs([boxes], network, photos), 0.3, 0.0)
    scores = head.dec_score_head[-1]
    inputs = [common.layer_inputs([scores], network, batch)[0] for batch in (photos, blanks)]
    common.fit_scores(scores, *inputs, objects=3)


def build(directory: Path, family: str, labels: list[str], photos, size) -> Path:
    """Write a checkpoint with the name that a training gives it."""
    tool = ultralytics.RTDETR if family == 'rtdetr' else ultralytics.YOLO
    template = tool(CONFIGS[family]).model
    network = type(template)(CONFIGS[family], nc=len(labels), verbose=False)
    network.names = dict(enumerate(labels))
    batch = as_batch(photos.values(), family, size)
    blanks = as_batch(common.blank_images(), family, size)
    # We run a model on zeros at start, which has no gray padding.
    blanks = torch.cat((blanks, torch.zeros_like(blanks[:1])))
    common.calibrate_batch_norms(network, batch)
    if family.endswith('_cls'):
        linear = network.model[-1].linear
        common.spread(linear, *common.layer_inputs([linear], network, batch), 2.0, 0.0)
        network.transforms = classify_transforms(size[0])
    elif family == 'rtdetr':
        fit_rtdetr_head(network, batch, blanks)
    else:
        fit_yolo_head(network, batch, blanks)
    torch.save({'model': network, 'train_args': {'task': template.task}}, directory / 'best.pt')
    return directory / 'best.pt'


class Images(quantization.CalibrationDataReader):
    def __init__(self, batch: torch.Tensor) -> None:
        self._feeds = ({'images': image[None].numpy()} for image in batch)

    def get_next(self):
        return next(self._feeds, None)


def decoding_nodes(file: Path) -> list[str]:
    """Return the nodes after the last convolutions, where boxes and scores are joined."""
    nodes = onnx.load(file).graph.node
    head = nodes[-1].name.split('/')[1]
    return [node.name for node in nodes if f'/{head}/' in node.name and '/cv' not in node.name]


def quantize(file: Path, variant: str, batch: torch.Tensor) -> None:
    source = file.rename(file.with_name('float.onnx'))
    if variant == 'int8_dynamic':
        quantization.quantize_dynamic(source, file, weight_type=quantization.QuantType.QUInt8)
    elif variant == 'int8_static':
        quantization.quantize_static(source, file, Images(batch))
    else:
        excluded = decoding_nodes(source)
        quantization.quantize_static(source, file, Images(batch), nodes_to_exclude=excluded)
    source.unlink()


def export(directory: Path, family: str, classes: int, variant: str, photos) -> None:
    tool = ultralytics.RTDETR if family == 'rtdetr' else ultralytics.YOLO
    is_plain = variant in ('', *QUANTIZED)
    options = {'imgsz': (SIZE, SIZE), **({} if is_plain else OPTIONS[variant])}
    size = options['imgsz']
    labels = common.class_names(classes)
    checkpoint = build(directory, family, labels, photos, size)
    file = directory / 'model.onnx'
    Path(tool(checkpoint).export(format='onnx', **options)).rename(file)
    if variant in QUANTIZED:
        quantize(file, variant, as_batch(photos.values(), family, size))
    # Fewer bits change the results, so Ultralytics runs those exports in place of the checkpoint.
    reference = tool(file if variant in ('half', *QUANTIZED) else checkpoint)
    limits = {'conf': common.SCORE_MIN, 'iou': common.OVERLAP_MAX}
    head = OPTIONS['end2end'] if variant == 'end2end' else {}
    results = {}
    for name, photo in photos.items():
        # Without `rect`, the image is padded to the size of the export.
        (found,) = reference.predict(photo, imgsz=size, rect=False, verbose=False, **limits, **head)
        if found.probs is not None:
            results[name] = found.probs.data.tolist()
        else:
            boxes = found.boxes
            results[name] = common.detections(labels, boxes.cls, boxes.conf, boxes.xyxy)
    checkpoint.unlink()
    common.write_expected(directory, 'ultralytics', labels, results)


if __name__ == '__main__':
    ultralytics.settings.update(sync=False)
    common.main(export)
