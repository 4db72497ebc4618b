"""Stream errors; each message says how to recover."""

from __future__ import annotations


class StreamError(Exception):
    """Base class. Raised directly on a disk failure, after which the stream must be reopened."""


class StreamFullError(StreamError):
    """The disk is full. Nothing was appended; retry when there is space."""


class RollbackError(StreamFullError):
    """The disk is full, and the write could not be undone; it may be found after a restart."""


class RefusedError(StreamError, ValueError):
    """The stream does not accept these records. Nothing was written."""


class NoSuchOffsetError(StreamError, ValueError):
    """
    No record has ever had this offset.

    :param end: offset that the next record will get.
    """

    def __init__(self, offset: int, end: int) -> None:
        """Store the end offset."""
        self.end = end
        super().__init__(
            f'offset {offset} is out of range: the stream ends at {end}, which the next record '
            'will get'
        )
