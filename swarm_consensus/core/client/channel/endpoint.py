"""The services that the local channel carries, and the encoding of their values."""

from __future__ import annotations

from functools import cache, cached_property
from pkgutil import resolve_name
from typing import Any, get_args

from swarm_consensus.core.base.calls import ITEM_BYTES_MAX, endpoint_number
from swarm_consensus.core.base.graph.core_services import CORE_SERVICES
from swarm_consensus.core.base.graph.name import ChannelValues, Name
from swarm_consensus.core.client.channel.wire import LARGE_REQUEST_BYTES_MAX, REQUEST_BYTES_MAX
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import EncodeError, MalformedError
from swarm_consensus.core.radio.wire.schema import Limits
from swarm_consensus.core.settings.size_limits import VALUE

# The robot publishes the texts of requests on topics, and ROS would truncate them at a NUL.
_REQUEST_LIMITS = Limits(bytes_max=VALUE.maximum, allow_nul=False)
_RESPONSE_LIMITS = Limits(2**64 - 1, text_characters_max=1 << 16, bytes_max=ITEM_BYTES_MAX)


class ChannelEndpoint:
    """
    One service on the channel. Its classes are imported at the first call.

    :param package: the package that contains `values.module`, with a final dot.
    :ivar number: the number by which stations also call the service.
    """

    def __init__(self, name: Name, values: ChannelValues, package: str) -> None:
        self.service = name.name
        self.number = endpoint_number(name.key)
        self.idempotent = values.idempotent
        self.urgent = name.stations is not None and name.stations.urgent
        self._bytes_max = LARGE_REQUEST_BYTES_MAX if values.large else REQUEST_BYTES_MAX
        self._values = values
        self._module = package + values.module

    @cached_property
    def requests(self) -> Codec[Any]:
        """The codec of the requests."""
        kind = resolve_name(f'{self._module}:{self._values.request}')
        return Codec(dict(enumerate(get_args(kind) or (kind,))), _REQUEST_LIMITS)

    @cached_property
    def responses(self) -> Codec[Any]:
        """The codec of the responses."""
        return Codec({0: resolve_name(f'{self._module}:{self._values.response}')}, _RESPONSE_LIMITS)

    def encode_request(self, request: Any) -> bytes:
        """
        Return the payload of a request.

        :raises EncodeError: a field is out of bounds, or the request is too large.
        :raises ValueError: the request is invalid.
        """
        payload = self.requests.encode(request)
        if len(payload) > self._bytes_max:
            raise EncodeError(f'the request has {len(payload)} bytes, which is too many')
        request.validate()
        return payload

    def decode_request(self, payload: bytes | memoryview) -> Any:
        """
        Return the request in a payload.

        :raises MalformedError: the payload is malformed.
        :raises ValueError: the request is invalid.
        """
        if len(payload) > self._bytes_max:
            raise MalformedError(f'the request has {len(payload)} bytes')
        request = self.requests.decode(payload)
        request.validate()
        return request


@cache
def channel_endpoints() -> dict[str, ChannelEndpoint]:
    """Return the endpoints that the core and the manifests declare, by service name."""
    owners = [('swarm_consensus.core.', CORE_SERVICES)]
    owners += [(manifest.module_name(''), manifest.names) for manifest in manifests()]
    return {
        name.name: ChannelEndpoint(name, name.channel, package)
        for package, names in owners
        for name in names
        if name.channel is not None
    }
