"""Reads a model for a push: its graph, its weight files, its labels and the files beside it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
import json
from pathlib import Path
import re

from swarm_consensus.core.base.blobs import Blob
from swarm_consensus.features.rollout.content import cut_files, read_leaves
from swarm_consensus.features.rollout.messages import UPLOAD_CHUNKS_MAX
from swarm_consensus.features.rollout.protocol.values import (
    PUSH_BYTES_MAX,
    SIDE_FILES,
    WEIGHT_FILES_MAX,
    FileExtension,
    PushedFile,
    WeightFile,
)
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.exported import find_metadata
from swarm_consensus.inference.hub_files import hub_directory
from swarm_consensus.inference.label_files import looks_like_file
from swarm_consensus.inference.labels import distinct
from swarm_consensus.inference.model_files import read_graph_file, weights_path
from swarm_consensus.inference.pushed.offers import file_settings
from swarm_consensus.inference.spec import ModelTask

STEM_CHARACTERS_MAX = 100


class ModelBundle:
    """
    The files of one push. They are read twice, by `blobs` and by `uploads`, and never held.

    :raises ValueError: a file or a setting is invalid.
    :raises OSError: a file cannot be read.
    """

    def __init__(
        self, path: Path, labels: Sequence[str], settings: Mapping[str, object], *, detects: bool
    ) -> None:
        self._settings = json.dumps(file_settings(json.dumps(settings)), sort_keys=True)
        if not path.is_file():
            raise ValueError(f'{path} is not a file')
        if len(labels) == 1 and looks_like_file(labels[0]):
            raise ValueError(f'labels has {labels[0]!r}, which names a file: give the labels in it')
        try:
            graph = read_graph_file(path)
            weights = {name: weights_path(path, name) for name in graph.weight_files}
            task = ModelTask.DETECTION if detects else ModelTask.CLASSIFICATION
            labels = labels or find_metadata(path, graph.properties, task, needs_labels=True).labels
        except ModelError as error:
            raise ValueError(str(error)) from None
        if len(weights) > WEIGHT_FILES_MAX:
            raise ValueError(
                f'{path} has {len(weights)} weight files, and a push takes {WEIGHT_FILES_MAX}: '
                'export it with all weights in one file'
            )
        stem = re.sub('[^A-Za-z0-9_.-]|^[.-]', '_', path.stem)[:STEM_CHARACTERS_MAX]
        self._name = f'{stem}.onnx'
        self._labels = tuple(labels if detects else distinct(labels))
        self._weights = tuple(WeightFile(name, _size(file)) for name, file in weights.items())
        config, preprocessor = (hub_directory(path) / name for name in SIDE_FILES)
        self._side_sizes = (_size(config), _size(preprocessor))
        files = (path, config, preprocessor, *weights.values())
        self._sizes = {file: size for file in files if (size := _size(file))}
        if (size := sum(self._sizes.values())) > PUSH_BYTES_MAX:
            raise ValueError(
                f'{path} has {size:,} bytes with its weights and the files beside it; a push '
                f'takes {PUSH_BYTES_MAX:,} ({PUSH_BYTES_MAX >> 20} MiB)'
            )
        self._nodes: dict[bytes, bytes] = {}

    def blobs(self) -> Iterator[Blob]:
        """Hash the files, and yield each blob when it is done."""
        return cut_files(self._sizes, lambda chunk, data: None, self._nodes.__setitem__)

    def describe(self, blobs: Sequence[Blob]) -> PushedFile:
        """Return the description of the files, given all of `blobs`."""
        is_plain = len(blobs) == 1 and not self._weights
        return PushedFile(
            name=self._name,
            blob=blobs[0],
            side_sizes=self._side_sizes,
            labels=self._labels,
            settings=self._settings,
            extension=None if is_plain else FileExtension(tuple(blobs[1:]), self._weights),
        )

    def uploads(self) -> Iterator[tuple[bytes, bool]]:
        """Yield `data` and `leaves` of each upload; call it after `blobs`."""
        leaves = read_leaves(self._sizes)
        while data := b''.join(islice(leaves, UPLOAD_CHUNKS_MAX)):
            yield data, True
        for node in self._nodes.values():
            yield node, False


def _size(path: Path) -> int:
    return path.stat().st_size if path.is_file() else 0
