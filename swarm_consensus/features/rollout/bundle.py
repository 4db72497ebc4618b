"""Reads a model file for a push, with its labels and the files beside it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import json
from pathlib import Path
import re

import onnx

from swarm_consensus.core.base.blobs import BLOB_BYTES_MAX, CHUNK_BYTES, chunk_hash, cut
from swarm_consensus.features.rollout.messages import UPLOAD_CHUNKS_MAX
from swarm_consensus.features.rollout.protocol.values import SIDE_FILES, PushedFile
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.exported import find_metadata
from swarm_consensus.inference.hub_files import hub_directory
from swarm_consensus.inference.labels import distinct
from swarm_consensus.inference.pushed.offers import file_settings
from swarm_consensus.inference.spec import ModelTask

STEM_CHARACTERS_MAX = 100


def read_bundle(
    path: Path, labels: Sequence[str], settings: Mapping[str, object], *, detects: bool
) -> tuple[PushedFile, list[tuple[bytes, bool]]]:
    """
    Return the description of a file, and `data` and `leaves` of each upload.

    :raises ValueError: the file or a setting is invalid.
    :raises OSError: a file cannot be read.
    """
    text = json.dumps(file_settings(json.dumps(settings)), sort_keys=True)
    if not path.is_file():
        raise ValueError(f'{path} is not a file')
    if not 0 < (size := path.stat().st_size) <= BLOB_BYTES_MAX:
        raise ValueError(f'{path} has {size} bytes; a push takes 1 to {BLOB_BYTES_MAX}')
    model = path.read_bytes()
    properties = _properties(path, model)
    try:
        task = ModelTask.DETECTION if detects else ModelTask.CLASSIFICATION
        labels = labels or find_metadata(path, properties, task, needs_labels=True).labels
    except ModelError as error:
        raise ValueError(str(error)) from None
    config, preprocessor = (_content(hub_directory(path) / name) for name in SIDE_FILES)
    content = model + config + preprocessor
    blob, chunks = cut(content)
    stem = re.sub('[^A-Za-z0-9_.-]|^[.-]', '_', path.stem)[:STEM_CHARACTERS_MAX]
    file = PushedFile(
        name=f'{stem}.onnx',
        blob=blob,
        side_sizes=(len(config), len(preprocessor)),
        labels=tuple(labels if detects else distinct(labels)),
        settings=text,
    )
    step = UPLOAD_CHUNKS_MAX * CHUNK_BYTES
    uploads = [(content[start : start + step], True) for start in range(0, len(content), step)]
    uploads += [
        (data, False) for chunk, data in chunks.items() if chunk_hash(data, leaf=False) == chunk
    ]
    return file, uploads


def _content(path: Path) -> bytes:
    return path.read_bytes() if path.is_file() else b''


def _properties(path: Path, model: bytes) -> dict[str, str]:
    try:
        parsed = onnx.load_from_string(model)
    except Exception as error:  # protobuf's errors have no stable type.
        raise ValueError(f'{path} is truncated, or not an ONNX model: {error}') from error
    if any(each.external_data for each in parsed.graph.initializer):
        raise ValueError(f'{path} has its weights in another file; export it as one file')
    return {entry.key: entry.value for entry in parsed.metadata_props}
