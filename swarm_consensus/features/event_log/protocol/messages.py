"""
Messages for replicating streams between robots.

Each robot announces what it holds. A holder that lacks records fetches them in batches
(`batches.py`), which arrive in pieces. A `StreamFetch` also reports how much its sender has
persisted.
"""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value

HOLDINGS_MAX = 200
PIECES_MAX = 65_536
MISSING_MAX = 64


@value
class Holding:
    """
    The part of a stream that a robot has on disk.

    :param writer: the robot that writes the stream.
    :param copies: number of robots that must hold the stream.
    :param start: offset of the oldest record.
    :param end: offset after the newest record.
    """

    writer: str
    stream: str
    copies: int
    start: int
    end: int


@value
class StreamHoldings:
    """
    The streams that the sender holds.

    :param question: if non-zero, asks the receivers to report what they hold of the sender's
        streams.
    :param answer: number of the question being answered; the list is then complete.
    """

    holdings: Annotated[tuple[Holding, ...], Bounds(length_max=HOLDINGS_MAX)]
    question: int = 0
    answer: int = 0


@value
class StreamFetch:
    """
    Request for the records from an offset on, now or once they exist; earlier ones are persisted.

    :param checksum: checksum of the record before the offset (`batches.checksum_of`); 0 if the
        sender has none.
    :param missing: missing pieces of the last batch; () requests the next batch.
    """

    writer: str
    stream: str
    offset: int
    checksum: int
    missing: Annotated[tuple[int, ...], Bounds(length_max=MISSING_MAX)] = ()


@value
class StreamPiece:
    """
    A piece of a batch.

    :param offset: the requested start offset.
    :param end: offset after the batch.
    :param number: index of the piece, from 0.
    :param count: total number of pieces; 0 if the sender has a different record before the offset.
    """

    writer: str
    stream: str
    offset: int
    end: int
    number: int
    count: Annotated[int, Bounds(maximum=PIECES_MAX)]
    data: bytes


StreamMessage = StreamHoldings | StreamFetch | StreamPiece


@value
class Letter:
    """
    An outgoing message.

    :param to: recipients; () for all other robots.
    """

    to: tuple[str, ...]
    message: StreamMessage
