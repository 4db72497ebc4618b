"""Recognises recordings by their first bytes, without the libraries that read them."""

from __future__ import annotations

import os
from pathlib import Path

MCAP_MAGIC = b'\x89MCAP0\r\n'
_SQLITE_MAGIC = b'SQLite format 3\0'
_ROS1_MAGIC = b'#ROSBAG V'
# Enough for the first page of an SQLite file, which declares its tables.
_HEAD_BYTES = 65_536


def is_mcap(path: Path) -> bool:
    """Return whether a file has the content of an MCAP file."""
    return _head(path).startswith(MCAP_MAGIC)


def is_ros1_bag(path: Path) -> bool:
    """Return whether a file has the content of a ROS 1 bag."""
    return _head(path).startswith(_ROS1_MAGIC)


def is_rosbag2(path: Path) -> bool:
    """Return whether a path is a rosbag2 directory, or an uncompressed storage file."""
    if path.is_dir():
        return b'rosbag2_bagfile_information' in _head(path / 'metadata.yaml')
    head = _head(path)
    has_topics = head.startswith(_SQLITE_MAGIC) and b'CREATE TABLE topics' in head
    return has_topics or head.startswith(MCAP_MAGIC)


def _head(path: Path) -> bytes:
    """Return the start of a readable file; nothing for a pipe, whose data would be lost."""
    if not path.is_file() or not os.access(path, os.R_OK):
        return b''
    with path.open('rb') as file:
        return file.read(_HEAD_BYTES)
