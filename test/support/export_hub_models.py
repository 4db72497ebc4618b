"""
Exports trained models from Hugging Face; see export_common.py.

Each model has the hub's JSON files beside it, unchanged.
"""

from __future__ import annotations

from pathlib import Path
import shutil

import export_common as common
from huggingface_hub import hf_hub_download
import timm
import torch
import transformers


class Outputs(torch.nn.Module):
    """Wrapper that returns the named outputs of a transformers model as a tuple."""

    def __init__(self, model, names):
        super().__init__()
        self.model, self.names = model, names

    def forward(self, pixels):
        outputs = self.model(pixel_values=pixels)
        return tuple(outputs[name] for name in self.names)


def write_model(model, name, directory, outputs, files, **options):
    torch.onnx.export(
        model.eval(),
        (torch.zeros(1, 3, 224, 224),),
        directory / 'model.onnx',
        input_names=['pixel_values'],
        output_names=outputs,
        opset_version=17,
        dynamo=False,
        **options,
    )
    for file in files:
        shutil.copyfile(hf_hub_download(name, file), directory / file)


def labels_of(model):
    return [label for _, label in sorted(model.config.id2label.items())]


def detr(directory, photos):
    name, outputs = 'facebook/detr-resnet-50', ['logits', 'pred_boxes']
    model = transformers.AutoModelForObjectDetection.from_pretrained(name).eval()
    processor = transformers.AutoImageProcessor.from_pretrained(name)
    labels = labels_of(model)
    expected = {}
    for file, photo in photos.items():
        result = model(**processor(photo, return_tensors='pt'))
        (found,) = processor.post_process_object_detection(
            result, common.SCORE_MIN, [photo.size[::-1]]
        )
        expected[file] = common.detections(labels, found['labels'], found['scores'], found['boxes'])
    files = ['config.json', 'preprocessor_config.json']
    free = {'pixel_values': {2: 'height', 3: 'width'}}
    write_model(Outputs(model, outputs), name, directory, outputs, files, dynamic_axes=free)
    common.write_expected(directory, 'transformers', labels, expected)


def timm_resnet(directory, photos):
    name = 'timm/resnet18.a1_in1k'
    model = timm.create_model(f'hf_hub:{name}', pretrained=True).eval()
    transform = timm.data.create_transform(**timm.data.resolve_model_data_config(model))
    expected = {
        file: model(transform(photo)[None]).softmax(1)[0].tolist() for file, photo in photos.items()
    }
    write_model(model, name, directory, ['logits'], ['config.json'])
    # timm keeps ImageNet's labels in its package. The list has `crane` and `maillot` twice.
    synonyms = timm.data.ImageNetInfo().label_descriptions()
    labels = [each.split(',')[0] for each in synonyms]
    (directory / 'labels.txt').write_text('\n'.join(labels))
    common.write_expected(directory, 'timm', labels, expected)


def transformers_resnet(directory, photos):
    name = 'microsoft/resnet-50'
    model = transformers.AutoModelForImageClassification.from_pretrained(name).eval()
    processor = transformers.AutoImageProcessor.from_pretrained(name)
    expected = {
        file: model(**processor(photo, return_tensors='pt')).logits.softmax(1)[0].tolist()
        for file, photo in photos.items()
    }
    files = ['config.json', 'preprocessor_config.json']
    write_model(Outputs(model, ['logits']), name, directory, ['logits'], files)
    common.write_expected(directory, 'transformers', labels_of(model), expected)


FAMILIES = {each.__name__: each for each in (detr, timm_resnet, transformers_resnet)}


def export(directory: Path, family: str, classes: int, variant: str, photos) -> None:
    FAMILIES[family](directory, photos)


if __name__ == '__main__':
    common.main(export)
