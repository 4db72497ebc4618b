"""The declaration of a service whose requests may also come by the local channel."""

from __future__ import annotations

from collections.abc import Callable
from functools import cached_property
from typing import Any, Generic, TypeVar

from swarm_consensus.core.base.calls import ITEM_BYTES_MAX, endpoint_number
from swarm_consensus.core.channel.wire import REQUEST_BYTES_MAX
from swarm_consensus.core.transport.codec import Codec
from swarm_consensus.core.transport.errors import EncodeError
from swarm_consensus.core.transport.schema import Limits

RequestT = TypeVar('RequestT')
ResponseT = TypeVar('ResponseT')

_RESPONSE_LIMITS = Limits(2**64 - 1, text_characters_max=1 << 16, bytes_max=ITEM_BYTES_MAX)


class ChannelEndpoint(Generic[RequestT, ResponseT]):
    """
    The values of one service. Their fields are a wire format (docs/wire.md, "The local channel").

    :param service: name of the service, relative to the robot's namespace.
    :param check: raises ValueError for every request that the service would refuse before it
        reaches the runtime, or that ROS could not carry.
    :param stamped: whether `response` is made of the runtime's output and the ROS time in ns.
    :param movable: False keeps a request on the service when a channel opens, because a second
        copy would get another response.
    """

    def __init__(
        self,
        service: str,
        request: type[RequestT],
        response: type[ResponseT],
        check: Callable[[RequestT], object] = lambda _: None,
        *,
        stamped: bool = False,
        movable: bool = True,
    ) -> None:
        self.service = service
        self.number = endpoint_number(service)
        self.request = request
        self.response = response
        self.stamped = stamped
        self.movable = movable
        self._check = check

    @cached_property
    def _requests(self) -> Codec[RequestT]:
        return Codec({0: self.request})

    @cached_property
    def responses(self) -> Codec[Any]:
        """The codec of the responses."""
        return Codec({0: self.response}, _RESPONSE_LIMITS)

    def encode_request(self, request: RequestT) -> bytes:
        """
        Return the payload of a request.

        :raises EncodeError: a field is out of bounds, or the request is too large.
        :raises ValueError: the request is invalid.
        """
        payload = self._requests.encode(request)
        if len(payload) > REQUEST_BYTES_MAX:
            raise EncodeError(f'the request has {len(payload)} bytes')
        self._check(request)
        return payload

    def decode_request(self, payload: bytes) -> RequestT:
        """
        Return the request in a payload.

        :raises MalformedError: the payload is malformed.
        :raises ValueError: the request is invalid.
        """
        request = self._requests.decode(payload)
        self._check(request)
        return request


def check_no_nul(*texts: str) -> None:
    """Raise ValueError for a text that ROS would truncate when the robot publishes it."""
    for text in texts:
        if '\0' in text:
            raise ValueError('a text has a NUL, which ROS cannot carry')
