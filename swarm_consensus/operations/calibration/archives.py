"""Reads the arrays of a .npz file, after checking the sizes that it declares for them."""

from __future__ import annotations

from collections.abc import Mapping
import math
from pathlib import Path
from tokenize import TokenError
from typing import Any
import zipfile
import zlib

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.operations.calibration.examples import CalibrationError
from swarm_consensus.operations.calibration.limits import ARCHIVE_BYTES_MAX, require_at_most

# zipfile raises a RuntimeError for an encrypted member, and numpy a TokenError for a cut header.
_MALFORMED = (ValueError, EOFError, RuntimeError, TokenError, zipfile.BadZipFile, zlib.error)
_UNPACKED = 'bytes after decompression'


def read_arrays(path: Path, sizes_max: Mapping[str, int]) -> dict[str, NDArray[Any]]:
    """
    Return those of some arrays that the file has. Other arrays are not read.

    :param sizes_max: the largest number of items, by the name of the array.
    :raises CalibrationError: the file is invalid or too large.
    """
    require_at_most(path, path.stat().st_size, ARCHIVE_BYTES_MAX, 'bytes')
    try:
        with zipfile.ZipFile(path) as archive:
            members = {each.filename.removesuffix('.npy'): each for each in archive.infolist()}
            wanted = {name: members[name] for name in sizes_max if name in members}
            unpacked = sum(member.file_size for member in wanted.values())
            require_at_most(path, unpacked, ARCHIVE_BYTES_MAX, _UNPACKED)
            for name, member in wanted.items():
                size = _declared_size(archive, member)
                require_at_most(path, size, sizes_max[name], f'items in `{name}`')
            return {name: _array(archive, member) for name, member in wanted.items()}
    except _MALFORMED as error:
        raise CalibrationError(f'{path} is not a valid .npz file: {error}') from error


def _declared_size(archive: zipfile.ZipFile, member: zipfile.ZipInfo) -> int:
    """Return the number of items, for which numpy allocates memory before it reads any."""
    # zipfile does not bound the output of its other decompressors.
    if member.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
        raise ValueError('it has a compression that numpy does not write')
    with archive.open(member) as stream:
        if np.lib.format.read_magic(stream) == (1, 0):
            shape, _, dtype = np.lib.format.read_array_header_1_0(stream)
        else:
            shape, _, dtype = np.lib.format.read_array_header_2_0(stream)
    if min(shape, default=0) < 0 or math.prod(shape) * dtype.itemsize > member.file_size:
        raise ValueError(f'{member.filename} does not have the data for its shape {shape}')
    return math.prod(max(length, 1) for length in shape)


def _array(archive: zipfile.ZipFile, member: zipfile.ZipInfo) -> NDArray[Any]:
    with archive.open(member) as stream:
        return np.asarray(np.lib.format.read_array(stream, allow_pickle=False))
