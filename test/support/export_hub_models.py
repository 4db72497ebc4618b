"""
Exports Hugging Face models to ONNX and records reference results from their own libraries.

test_hub_models.py runs it in an environment with PyTorch: `python export_hub_models.py DIRECTORY`.
Each model gets a subdirectory with model.onnx, the hub's JSON files unchanged, and expected.json.
"""

from __future__ import annotations

import json
from pathlib import Path
import shutil
import sys

from huggingface_hub import hf_hub_download
from PIL import Image
import skimage
import timm
import torch
import transformers

# Photos that ship with scikit-image, in three different aspect ratios.
PHOTOS = ('astronaut.png', 'chelsea.png', 'coffee.png', 'motorcycle_left.png', 'rocket.jpg')
SCORE_MIN = 0.2


class Outputs(torch.nn.Module):
    """Wrapper that returns the named outputs of a transformers model as a tuple."""

    def __init__(self, model, names):
        super().__init__()
        self.model, self.names = model, names

    def forward(self, pixels):
        outputs = self.model(pixel_values=pixels)
        return tuple(outputs[name] for name in self.names)


def export(model, name, directory, outputs, files, expected, **options):
    directory.mkdir()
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
    (directory / 'expected.json').write_text(json.dumps(expected))


def detr(directory, photos):
    name, outputs = 'facebook/detr-resnet-50', ['logits', 'pred_boxes']
    model = transformers.AutoModelForObjectDetection.from_pretrained(name).eval()
    processor = transformers.AutoImageProcessor.from_pretrained(name)
    expected = {}
    for file, photo in photos.items():
        result = model(**processor(photo, return_tensors='pt'))
        (found,) = processor.post_process_object_detection(result, SCORE_MIN, [photo.size[::-1]])
        rows = zip(*(found[key].tolist() for key in ('labels', 'scores', 'boxes')), strict=True)
        expected[file] = [(model.config.id2label[label], score, box) for label, score, box in rows]
    files = ['config.json', 'preprocessor_config.json']
    free = {'pixel_values': {2: 'height', 3: 'width'}}
    export(Outputs(model, outputs), name, directory, outputs, files, expected, dynamic_axes=free)


def timm_resnet(directory, photos):
    name = 'timm/resnet18.a1_in1k'
    model = timm.create_model(f'hf_hub:{name}', pretrained=True).eval()
    transform = timm.data.create_transform(**timm.data.resolve_model_data_config(model))
    expected = {
        file: model(transform(photo)[None]).softmax(1)[0].tolist() for file, photo in photos.items()
    }
    export(model, name, directory, ['logits'], ['config.json'], expected)
    # timm keeps ImageNet's labels in its package. The list has `crane` and `maillot` twice.
    synonyms = timm.data.ImageNetInfo().label_descriptions()
    (directory / 'labels.txt').write_text('\n'.join(each.split(',')[0] for each in synonyms))


def transformers_resnet(directory, photos):
    name = 'microsoft/resnet-50'
    model = transformers.AutoModelForImageClassification.from_pretrained(name).eval()
    processor = transformers.AutoImageProcessor.from_pretrained(name)
    expected = {
        file: model(**processor(photo, return_tensors='pt')).logits.softmax(1)[0].tolist()
        for file, photo in photos.items()
    }
    files = ['config.json', 'preprocessor_config.json']
    export(Outputs(model, ['logits']), name, directory, ['logits'], files, expected)


def main(directory: Path) -> None:
    photos = {}
    for file in PHOTOS:
        shutil.copyfile(Path(skimage.__file__).parent / 'data' / file, directory / file)
        photos[file] = Image.open(directory / file).convert('RGB')
    with torch.no_grad():
        for each in (detr, timm_resnet, transformers_resnet):
            each(directory / each.__name__, photos)


if __name__ == '__main__':
    main(Path(sys.argv[1]))
