"""Exports RF-DETR with its own package and seeded random weights; see export_common.py."""

from __future__ import annotations

import os
from pathlib import Path

# The backbone starts from random weights, so nothing has to be downloaded.
os.environ['HF_HUB_OFFLINE'] = '1'

import export_common as common
import rfdetr
import torch
from torchvision.transforms.functional import normalize, resize, to_tensor

SIZE = 192
# One query for each patch of 16 px.
QUERIES = 144


def export(directory: Path, family: str, classes: int, variant: str, photos) -> None:
    labels = common.class_names(classes)
    model = rfdetr.RFDETRNano(
        pretrain_weights=None,
        num_classes=classes,
        resolution=SIZE,
        num_queries=QUERIES,
        device='cpu',
    )
    model.model.class_names = labels
    network = model.model.model.eval()
    batch, blanks = (
        torch.stack([resize(to_tensor(image), [SIZE] * 2, antialias=False) for image in images])
        for images in (photos.values(), common.blank_images())
    )
    batch, blanks = (normalize(pixels, model.means, model.stds) for pixels in (batch, blanks))
    blanks = torch.cat((blanks, torch.zeros_like(blanks[:1])))
    patches = common.smooth_first_layer(network.backbone)
    # OpenCV's resizing in 8 bits darkens by 0.1 of a level, which these filters ignore.
    patches.weight -= patches.weight.mean(1, keepdim=True)
    # A query's embedding depends on its rank. Random ranks are close, and rounding swaps them.
    network.query_feat.weight.zero_()
    scores = network.class_embed
    # Training never uses the last logit.
    scores.weight[classes:] = 0.0
    scores.bias[classes:] = common.BLANK_LOGIT
    # The layer gets the queries of all decoder layers, and only the last ones are results.
    hook = scores.register_forward_pre_hook(lambda _, inputs: inputs[0][-1:])
    inputs = [common.layer_inputs([scores], network, pixels)[0] for pixels in (batch, blanks)]
    hook.remove()
    common.fit_scores(scores, *inputs, slice(classes), objects=3, ridge=0.3)
    results = {}
    for name, photo in photos.items():
        found = model.predict(photo, threshold=common.SCORE_MIN)
        results[name] = common.detections(labels, found.class_id, found.confidence, found.xyxy)
    Path(model.export(str(directory), verbose=False)).rename(directory / 'model.onnx')
    common.write_expected(directory, 'rfdetr', labels, results)


if __name__ == '__main__':
    common.main(export)
