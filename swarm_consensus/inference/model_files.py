"""
The files of an ONNX model: its graph, and the weight files that the graph names.

The graph is scanned in place, by the field numbers of onnx.proto. The onnx package is slow to
import, and would hold all embedded weights in memory.
"""

from __future__ import annotations

from collections.abc import Iterator
import hashlib
import mmap
from pathlib import Path, PurePosixPath
import stat

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.errors import ModelError

# The fields through which each message of onnx.proto can contain a tensor, and their types.
_CHILDREN = {
    'Model': {7: 'Graph', 25: 'Function'},
    'Graph': {1: 'Node', 5: 'Tensor', 15: 'SparseTensor'},
    'Function': {7: 'Node', 11: 'Attribute'},
    'Node': {5: 'Attribute'},
    'Attribute': {
        5: 'Tensor',
        6: 'Graph',
        10: 'Tensor',
        11: 'Graph',
        22: 'SparseTensor',
        23: 'SparseTensor',
    },
    'SparseTensor': {1: 'Tensor', 2: 'Tensor'},
    'Tensor': {},
}
_MODEL_GRAPH = 7
_MODEL_PROPERTY = 14
_NODE_OPERATOR = 4
_TENSOR_EXTERNAL_DATA = 13
_ENTRY_KEY = 1
_ENTRY_VALUE = 2

# Wire types of protobuf.
_VARINT = 0
_LENGTH_DELIMITED = 2
_FIXED_BYTES = {1: 8, 5: 4}
_VARINT_BYTES_MAX = 10


@value
class GraphFile:
    """
    What an ONNX file says about itself.

    :param weight_files: the sorted paths of its external weights, relative to its directory.
    :param properties: its metadata.
    :param operators: the types of its nodes.
    """

    weight_files: tuple[str, ...]
    properties: dict[str, str]
    operators: frozenset[str]


class NotOnnxError(ModelError):
    """A file is truncated, or has another format."""


def read_graph_file(path: Path) -> GraphFile:
    """
    Scan an ONNX file.

    :raises NotOnnxError: the file is not an ONNX model.
    :raises ModelError: the file is unreadable, or names weights outside its directory.
    """
    _check_model_file(path)
    try:
        with path.open('rb') as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as data:
            locations, properties, operators = _scan(data)
    except OSError as error:
        raise ModelError(_unreadable(path, error)) from error
    except (IndexError, ValueError) as error:
        raise NotOnnxError(f'{path} is truncated, or not an ONNX model') from error
    for location in locations:
        relative = PurePosixPath(location)
        if relative.is_absolute() or '..' in relative.parts or '\0' in location:
            raise ModelError(
                f'model {path} names the weight file {location!r}, which is outside its '
                'directory: export it again'
            )
    normalised = {str(PurePosixPath(location)) for location in locations}
    return GraphFile(tuple(sorted(normalised)), properties, frozenset(operators))


def hash_model(path: Path) -> str:
    """
    Return the hash that identifies a model with its weights, as hex.

    For a single file this is its SHA-256. With weight files it is the SHA-256 of one line for each
    file, which holds that file's SHA-256: first the graph, then the weight files by name.

    :raises ModelError: a file is missing, not a regular file, empty or unreadable.
    """
    try:
        weight_files = read_graph_file(path).weight_files
    except NotOnnxError:
        # onnxruntime also loads its own format, and explains any other.
        weight_files = ()
    hashes = [hash_file(path), *(hash_file(weights_path(path, name)) for name in weight_files)]
    if not weight_files:
        return hashes[0]
    return hashlib.sha256(''.join(f'{digest}\n' for digest in hashes).encode()).hexdigest()


def weights_path(model: Path, name: str) -> Path:
    """Return the path of one of `GraphFile.weight_files`; raise ModelError if it is no file."""
    path = model.parent / name
    try:
        is_file = path.is_file()
    except OSError as error:
        raise ModelError(_unreadable(path, error)) from error
    if not is_file:
        raise ModelError(
            f'model {model} has its weights in {name}, which is missing: copy that file into the '
            'same directory, and keep its name'
        )
    return path


def hash_file(path: Path) -> str:
    """Return the SHA-256 of one regular file as hex; raise ModelError if it is unreadable."""
    try:
        with path.open('rb') as file:
            return hashlib.file_digest(file, 'sha256').hexdigest()
    except OSError as error:
        raise ModelError(_unreadable(path, error)) from error


def _check_model_file(path: Path) -> None:
    try:
        status = path.stat()
    except (FileNotFoundError, NotADirectoryError):
        raise ModelError(
            f'model {path} does not exist: set model to the path of an ONNX file (a relative one '
            f'is looked for from {Path.cwd()})'
        ) from None
    except OSError as error:
        raise ModelError(_unreadable(path, error)) from error
    if stat.S_ISDIR(status.st_mode):
        raise ModelError(f'model {path} is a directory: set model to the ONNX file in it')
    if not stat.S_ISREG(status.st_mode):
        # Reading from a pipe would block forever.
        raise ModelError(
            f'model {path} is not a regular file: set model to the path of an ONNX file'
        )
    if status.st_size == 0:
        raise ModelError(f'model {path} is empty: copy the ONNX file again')


def _unreadable(path: Path, error: OSError) -> str:
    return f'model {path} cannot be read: {error.strerror}; make it readable for this user'


def _scan(data: mmap.mmap) -> tuple[set[str], dict[str, str], set[str]]:
    """Return the locations of the external tensors, the metadata, and the operators."""
    operators = set()
    locations = set()
    properties = {}
    has_graph = False
    pending = [('Model', range(len(data)))]
    while pending:
        kind, message = pending.pop()
        for number, content in _fields(data, message):
            has_graph = has_graph or (kind, number) == ('Model', _MODEL_GRAPH)
            if number in _CHILDREN[kind]:
                pending.append((_CHILDREN[kind][number], content))
            elif (kind, number) == ('Model', _MODEL_PROPERTY):
                key, text = _entry(data, content)
                properties[key] = text
            elif (kind, number) == ('Node', _NODE_OPERATOR):
                operators.add(data[content.start : content.stop].decode(errors='replace'))
            elif (kind, number) == ('Tensor', _TENSOR_EXTERNAL_DATA):
                key, text = _entry(data, content)
                if key == 'location':
                    locations.add(text)
    if not has_graph:
        raise ValueError('no graph')
    return locations, properties, operators


def _entry(data: mmap.mmap, message: range) -> tuple[str, str]:
    """Return the key and the value of a StringStringEntryProto."""
    texts = {
        number: data[content.start : content.stop].decode(errors='replace')
        for number, content in _fields(data, message)
    }
    return texts.get(_ENTRY_KEY, ''), texts.get(_ENTRY_VALUE, '')


def _fields(data: mmap.mmap, message: range) -> Iterator[tuple[int, range]]:
    """Yield the number and the position of each length-delimited field of a message."""
    offset = message.start
    while offset < message.stop:
        tag, offset = _varint(data, offset)
        wire_type = tag & 7
        if wire_type == _VARINT:
            _, offset = _varint(data, offset)
        elif wire_type in _FIXED_BYTES:
            offset += _FIXED_BYTES[wire_type]
        elif wire_type == _LENGTH_DELIMITED:
            length, start = _varint(data, offset)
            offset = start + length
            if offset <= message.stop:
                yield tag >> 3, range(start, offset)
        else:
            raise ValueError('unknown wire type')
    if offset > message.stop:
        raise ValueError('truncated field')


def _varint(data: mmap.mmap, offset: int) -> tuple[int, int]:
    """Return a number, and the offset after it."""
    number = 0
    for index in range(_VARINT_BYTES_MAX):
        byte = data[offset + index]
        number |= (byte & 0x7F) << (7 * index)
        if byte < 0x80:
            return number, offset + index + 1
    raise ValueError('overlong number')
