"""
Exports small detectors of transformers with optimum; see export_common.py.

The weights are seeded and random. Each model keeps the JSON files that the export writes beside it.
"""

from __future__ import annotations

from pathlib import Path

import export_common as common
from optimum.exporters.onnx import onnx_export_from_model
import torch
import transformers

SIZE = {'height': 256, 'width': 256}
SMALL_DECODER = {'decoder_layers': 2, 'num_queries': 100}


def rt_detr(**labels):
    backbone = transformers.RTDetrResNetConfig(
        depths=[1] * 4, hidden_sizes=[64, 64, 128, 256], layer_type='basic', out_indices=[2, 3, 4]
    )
    config = transformers.RTDetrConfig(
        backbone_config=backbone,
        encoder_in_channels=[64, 128, 256],
        hidden_expansion=0.5,
        freeze_backbone_batch_norms=False,
        **SMALL_DECODER,
        **labels,
    )
    model = transformers.RTDetrForObjectDetection(config)
    processor = transformers.RTDetrImageProcessor(size=SIZE)
    return model, processor, model.model.decoder.class_embed[-1]


def d_fine(**labels):
    backbone = transformers.HGNetV2Config(
        stem_channels=[3, 16, 16],
        stage_in_channels=[16, 64, 128, 256],
        stage_mid_channels=[16, 32, 64, 64],
        stage_out_channels=[64, 128, 256, 256],
        stage_num_blocks=[1] * 4,
        stage_numb_of_layers=[2] * 4,
        hidden_sizes=[64, 128, 256, 256],
        out_indices=[2, 3, 4],
    )
    config = transformers.DFineConfig(
        backbone_config=backbone,
        encoder_in_channels=[128, 256, 256],
        hidden_expansion=0.5,
        freeze_backbone_batch_norms=False,
        **SMALL_DECODER,
        **labels,
    )
    model = transformers.DFineForObjectDetection(config)
    processor = transformers.RTDetrImageProcessor(size=SIZE)
    return model, processor, model.model.decoder.class_embed[-1]


def yolos(**labels):
    config = transformers.YolosConfig(
        hidden_size=96,
        num_hidden_layers=2,
        num_attention_heads=3,
        intermediate_size=192,
        image_size=list(SIZE.values()),
        # With the default, all detection tokens attend to the whole image and are alike.
        initializer_range=0.15,
        **labels,
    )
    model = transformers.YolosForObjectDetection(config)
    torch.nn.init.normal_(model.vit.embeddings.detection_tokens)
    processor = transformers.YolosImageProcessor(size=SIZE)
    return model, processor, model.class_labels_classifier.layers[-1]


FAMILIES = {each.__name__: each for each in (rt_detr, d_fine, yolos)}


def export(directory: Path, family: str, classes: int, variant: str, photos) -> None:
    labels = common.class_names(classes)
    model, processor, scores = FAMILIES[family](id2label=dict(enumerate(labels)))
    batch, blanks = (
        processor(images, return_tensors='pt')['pixel_values']
        for images in (list(photos.values()), common.blank_images())
    )
    blanks = torch.cat((blanks, torch.zeros_like(blanks[:1])))
    common.calibrate_batch_norms(model, batch)
    # A softmax has one more logit, for the background.
    scores.weight[classes:] = 0.0
    scores.bias[classes:] = 0.0
    inputs = [common.layer_inputs([scores], model, pixels)[0] for pixels in (batch, blanks)]
    common.fit_scores(scores, *inputs, slice(classes), objects=3)
    results = {}
    for name, photo in photos.items():
        outputs = model(processor(photo, return_tensors='pt')['pixel_values'])
        (found,) = processor.post_process_object_detection(
            outputs, threshold=common.SCORE_MIN, target_sizes=[photo.size[::-1]]
        )
        results[name] = common.detections(labels, found['labels'], found['scores'], found['boxes'])
    # Our own comparison follows, and optimum's fails on the order of equal scores.
    onnx_export_from_model(model, directory, task='object-detection', do_validation=False, **SIZE)
    processor.save_pretrained(directory)
    common.write_expected(directory, 'optimum-onnx', labels, results)


if __name__ == '__main__':
    common.main(export)
