"""
The local channel of consensus_node: offers the socket, and passes its calls to the runtime.

Only valid requests are served here. Any other call ends with a status that sends the client to the
service, which gives the usual refusal.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
import os
from pkgutil import resolve_name
import sys
from typing import Any

from std_msgs.msg import String

from swarm_consensus.core.base.calls import (
    ITEM_BYTES_MAX,
    TIMEOUT_S_MAX,
    CallStatus,
    duration_ns,
    endpoint_number,
)
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.channel.endpoint import ChannelEndpoint
from swarm_consensus.core.channel.server import ChannelServer, IncomingCall
from swarm_consensus.core.channel.wire import OFFER_TOPIC
from swarm_consensus.core.node.node_part import ChannelHandler, PartContext
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.core.runtime.driver import Driver
from swarm_consensus.core.transport.errors import EncodeError, MalformedError

_Served = tuple[ChannelEndpoint[Any, Any], ChannelHandler | None]

_TIMEOUT_NS_MAX = duration_ns(TIMEOUT_S_MAX)


def is_offered(values: Mapping[str, Any]) -> bool:
    """Return whether to offer the channel. It would bypass the permissions of DDS Security."""
    secured = os.environ.get('ROS_SECURITY_ENABLE', '').lower() == 'true'
    return bool(values['local_channel']) and sys.platform == 'linux' and not secured


class LocalChannel:
    """
    The channel of one configured node; each activation has a new socket and new secrets.

    :param context: the context of the parts, once they have all been created.
    """

    def __init__(self, context: PartContext) -> None:
        self._node = node = context.node
        self._keys = context.requests.keys
        self._name_conflicts = context.name_conflicts
        self._failed = context.failed
        services = context.channel_services
        self._services = {name: node.resolve_service_name(name) for name in services}
        self._declared = {endpoint_number(name): each for name, each in services.items()}
        self._endpoints: dict[int, _Served] = {}
        self._server: ChannelServer | None = None
        # The calls that the runtime has, by request key.
        self._waiting: dict[int, tuple[ChannelEndpoint[Any, Any], IncomingCall]] = {}
        self._publisher = (
            node.create_lifecycle_publisher(String, OFFER_TOPIC, latched_qos(1))
            if is_offered(context.values)
            else None
        )

    def begin(self, driver: Driver) -> None:
        """Open the socket and publish the offer; called on activation."""
        if self._publisher is None:
            return
        handle = partial(self._handle, driver.put)
        try:
            self._server = ChannelServer(self._services, handle, self._warn, self._failed)
        except OSError as error:
            self._warn(f'there is no local channel, so clients use the services: {error}')
            return
        self._server.start()
        self._publisher.publish(String(data=self._server.offer.to_text()))

    def end(self) -> None:
        """Close the socket; the clients repeat their open calls at the services."""
        if self._server is not None:
            self._server.close()
        self._server = None
        self._waiting.clear()

    def destroy(self) -> None:
        """Destroy the publisher."""
        if self._publisher is not None:
            self._node.destroy_lifecycle_publisher(self._publisher)

    # -- in the runtime thread ---------------------------------------------------------------------

    def take(self, response: Any) -> bool:
        """Queue a response of the runtime; return False if its request came from elsewhere."""
        found, server = self._waiting.pop(response.key, None), self._server
        if found is not None and server is not None:
            endpoint, call = found
            if endpoint.stamped:
                response = endpoint.response(response, self._node.get_clock().now().nanoseconds)
            self._respond(server, endpoint, call, response)
        return found is not None

    def flush(self) -> None:
        """Send the queued responses."""
        if (server := self._server) is not None:
            server.flush()

    # -- in the channel's thread -------------------------------------------------------------------

    def _handle(
        self, put: Callable[[Any], None], call: IncomingCall, number: int, payload: bytes
    ) -> None:
        server = self._server
        assert server is not None
        found = self._endpoints.get(number) or self._load(number)
        reason = self._name_conflicts.conflict or self._name_conflicts.fenced
        if found is None or reason:
            _end(server, call, CallStatus.UNAVAILABLE, reason or f'unknown endpoint {number}')
            return
        endpoint, handler = found
        try:
            request = endpoint.decode_request(payload)
        except (MalformedError, ValueError) as error:
            _end(server, call, CallStatus.REFUSED, str(error))
            return
        if handler is not None:
            handler(request, partial(self._respond_now, server, endpoint, call))
            return
        key = next(self._keys)
        self._waiting[key] = endpoint, call
        if getattr(request, 'timeout_ns', 0) > _TIMEOUT_NS_MAX:
            request = replace(request, timeout_ns=_TIMEOUT_NS_MAX)
        put(replace(request, key=key))

    def _load(self, number: int) -> _Served | None:
        if number in self._declared:
            reference, handler = self._declared[number]
            self._endpoints[number] = resolve_name(reference), handler
        return self._endpoints.get(number)

    # -- in any thread -----------------------------------------------------------------------------

    def _respond_now(self, server: ChannelServer, *arguments: Any) -> None:
        self._respond(server, *arguments)
        server.flush()

    def _respond(
        self,
        server: ChannelServer,
        endpoint: ChannelEndpoint[Any, Any],
        call: IncomingCall,
        response: Any,
    ) -> None:
        try:
            payload = endpoint.responses.encode(response)
            if len(payload) > ITEM_BYTES_MAX:
                raise EncodeError(f'it has {len(payload)} bytes')
        except EncodeError as error:
            reason = f'the local channel cannot carry a response of {endpoint.service}: {error}'
            self._warn(reason)
            _end(server, call, CallStatus.INTERRUPTED, reason)
        else:
            server.respond(call, CallStatus.OK, payload)

    def _warn(self, text: str) -> None:
        # Logging can block, so it runs in the executor.
        if (executor := self._node.executor) is None:
            self._log(text)
        else:
            executor.create_task(self._log, text)

    def _log(self, text: str) -> None:
        self._node.get_logger().warning(text, throttle_duration_sec=10.0)


def _end(server: ChannelServer, call: IncomingCall, status: CallStatus, reason: str) -> None:
    server.respond(call, status, reason.encode())
    server.flush()
