"""The sizes above which the user's files are refused; docs/calibration.md states them."""

from __future__ import annotations

from pathlib import Path

from swarm_consensus.core.base.typed_text import NotUtf8Error, decode_text, normalize_text
from swarm_consensus.operations.calibration.examples import CalibrationError

_MB = 1_000_000

TABLE_BYTES_MAX = 50 * _MB
# As many as a spreadsheet has, since it may save its empty rows too.
LINES_MAX = 2**20
# ImageNet-21k has a label for each of 21,843 columns.
COLUMNS_MAX = 25_000
CELLS_MAX = 5_000_000
# The periods of a video are compared in pairs.
PERIODS_MAX = 5_000
# For a .npz file, before and after decompression.
ARCHIVE_BYTES_MAX = 200 * _MB
NUMBERS_MAX = 20_000_000
# COCO's val2014 has 160 MB.
COCO_BYTES_MAX = 200 * _MB
# For the boxes of one image.
ANNOTATION_BYTES_MAX = 4 * _MB
THINGS_MAX = 200_000


def require_at_most(path: Path, count: int, count_max: int, unit: str) -> None:
    """Raise CalibrationError if a file has too many of something."""
    if count > count_max:
        raise CalibrationError(
            f'{path} is too large: it has more than {count_max:,} {unit}. Give a part of the data; '
            'a few thousand things are enough'
        )


def read_bytes(path: Path, bytes_max: int) -> bytes:
    """Return the content of a file; raise CalibrationError if it is too large, or OSError."""
    require_at_most(path, path.stat().st_size, bytes_max, 'bytes')
    with path.open('rb') as stream:
        # A pipe has no size.
        data = stream.read(bytes_max + 1)
    require_at_most(path, len(data), bytes_max, 'bytes')
    return data


def read_lines(path: Path, bytes_max: int, advice: str = '') -> list[str]:
    """
    Return the lines of a text file, each with its line break.

    :param advice: ends the message for a file that is not UTF-8.
    :raises CalibrationError: the file is too large, or not UTF-8.
    """
    try:
        text = normalize_text(decode_text(read_bytes(path, bytes_max), path))
    except NotUtf8Error as error:
        raise CalibrationError(f'{error}{advice}') from None
    text = text.replace('\r\n', '\n').replace('\r', '\n')
    require_at_most(path, text.count('\n'), LINES_MAX, 'lines')
    return [f'{line}\n' for line in text.split('\n')]
