"""Exports models of torchvision and timm with seeded random weights; see export_common.py."""

from __future__ import annotations

from pathlib import Path

import export_common as common
import timm
import timm.utils.onnx
import torch
import torchvision
from torchvision.transforms.functional import to_tensor

SSDLITE_SIZE = 320


def fit_classifier(model, last: torch.nn.Linear, transform, photos) -> dict:
    """Give a classifier distinct outputs, and return its probabilities for each image."""
    batch = torch.stack([transform(photo) for photo in photos.values()])
    common.calibrate_batch_norms(model, batch)
    common.spread(last, *common.layer_inputs([last], model, batch), 1.0, 0.0)
    return dict(zip(photos, model(batch).softmax(1).tolist(), strict=True))


def torchvision_mobilenet(directory: Path, labels: list[str], variant: str, photos) -> None:
    model = torchvision.models.mobilenet_v3_small(num_classes=len(labels))
    transform = torchvision.models.MobileNet_V3_Small_Weights.DEFAULT.transforms()
    results = fit_classifier(model, model.classifier[-1], transform, photos)
    if variant == 'softmax':
        model = torch.nn.Sequential(model, torch.nn.Softmax(1)).eval()
    # The defaults write the weights to a second file.
    torch.onnx.export(model, (torch.zeros(1, 3, 224, 224),), directory / 'model.onnx')
    common.write_expected(directory, 'torchvision', labels, results)


def timm_mobilenet(directory: Path, labels: list[str], variant: str, photos) -> None:
    model = timm.create_model('mobilenetv3_small_050', num_classes=len(labels), exportable=True)
    transform = timm.data.create_transform(**timm.data.resolve_model_data_config(model))
    results = fit_classifier(model, model.classifier, transform, photos)
    timm.utils.onnx.onnx_export(model, str(directory / 'model.onnx'), batch_size=1)
    timm.models._hub.save_config_for_hf(model, directory / 'config.json', {'label_names': labels})
    common.write_expected(directory, 'timm', labels, results)


def fit_ssdlite(model, photos, classes: int) -> None:
    size = (SSDLITE_SIZE, SSDLITE_SIZE)
    batch, blanks = (
        torch.stack([to_tensor(image.resize(size)) for image in images])
        for images in (photos.values(), common.blank_images())
    )

    def forward(pixels):
        return model.head(list(model.backbone(model.transform(pixels)[0].tensors).values()))

    common.smooth_first_layer(model)
    # A positive bias makes the ReLUs nearly linear.
    for layer in model.modules():
        if isinstance(layer, torch.nn.BatchNorm2d):
            layer.bias.fill_(common.BATCH_NORM_GAIN)
    common.calibrate_batch_norms(model, batch, forward)
    boxes = [level[-1] for level in model.head.regression_head.module_list]
    for layer, features in zip(boxes, common.layer_inputs(boxes, forward, batch), strict=True):
        common.spread(layer, features, 0.5, 0.0)
    scores = [level[-1] for level in model.head.classification_head.module_list]
    for layer in scores:
        layer.weight.zero_()
        layer.bias.fill_(2 * common.BLANK_LOGIT)
        # Each anchor has the background first.
        layer.bias[:: classes + 1] = 0.0
    # The coarser levels have too few cells for a fit.
    fine = scores[:2]
    inputs = (common.layer_inputs(fine, forward, pixels) for pixels in (batch, blanks))
    for layer, on_photos, on_blanks in zip(fine, *inputs, strict=True):
        common.fit_scores(layer, on_photos, on_blanks, slice(1, classes + 1), objects=2)


def ssdlite(directory: Path, labels: list[str], variant: str, photos) -> None:
    model = torchvision.models.detection.ssdlite320_mobilenet_v3_large(
        weights_backbone=None, num_classes=len(labels) + 1
    )
    fit_ssdlite(model, photos, len(labels))
    labels = ['__background__', *labels]
    results = {}
    for name, photo in photos.items():
        (found,) = model([to_tensor(photo)])
        results[name] = common.detections(labels, found['labels'], found['scores'], found['boxes'])
    torch.onnx.export(
        model,
        (to_tensor(photos['astronaut.png'].resize((SSDLITE_SIZE, SSDLITE_SIZE)))[None],),
        directory / 'model.onnx',
        input_names=['images'],
        output_names=list(found),
        opset_version=17,
        dynamo=False,
    )
    common.write_expected(directory, 'torchvision', labels, results)


FAMILIES = {each.__name__: each for each in (torchvision_mobilenet, timm_mobilenet, ssdlite)}


def export(directory: Path, family: str, classes: int, variant: str, photos) -> None:
    FAMILIES[family](directory, common.class_names(classes), variant, photos)


if __name__ == '__main__':
    common.main(export)
