"""
The local channel of consensus_node: offers the socket, and passes its calls to the runtime.

Only valid requests are served here. Any other call ends with a status that sends the client to the
service, which gives the usual refusal.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
import os
import sys
from threading import get_ident
from typing import Any

from rclpy.node import Node
from rclpy.utilities import get_rmw_implementation_identifier
from std_msgs.msg import String

from swarm_consensus.core.base.calls import ITEM_BYTES_MAX, TIMEOUT_S_MAX, CallStatus, duration_ns
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.client.channel.endpoint import ChannelEndpoint, channel_endpoints
from swarm_consensus.core.client.channel.local_addresses import has_plain_discovery, new_address
from swarm_consensus.core.client.channel.server import ChannelServer, IncomingCall
from swarm_consensus.core.client.channel.wire import OFFER_KIND, OFFER_TOPIC
from swarm_consensus.core.radio.wire.chunks import UnitKind, end_unit
from swarm_consensus.core.radio.wire.errors import EncodeError, MalformedError
from swarm_consensus.core.ros.node.node_part import PartContext
from swarm_consensus.core.ros.processes.middleware import ROS_DEFAULT
from swarm_consensus.core.ros.qos import latched_qos

_TIMEOUT_NS_MAX = duration_ns(TIMEOUT_S_MAX)


def is_offered(values: Mapping[str, Any]) -> bool:
    """Return whether to offer the channel. It would bypass the permissions of DDS Security."""
    secured = os.environ.get('ROS_SECURITY_ENABLE', '').lower() == 'true'
    return bool(values['local_channel']) and sys.platform == 'linux' and not secured


def is_found_locally(node: Node, service: str) -> bool:
    """Return whether any command on this host would reach a service, by its usual name."""
    return (
        get_rmw_implementation_identifier() == ROS_DEFAULT
        and has_plain_discovery()
        and node.resolve_service_name(service) == f'{node.get_namespace().rstrip("/")}/{service}'
    )


class LocalChannel:
    """
    The channel of one configured node; each activation has a new socket and new secrets.

    :param context: the context of the parts, once they have all been created.
    """

    def __init__(self, context: PartContext) -> None:
        node = context.node
        self._node = node
        self._name_conflicts = context.name_conflicts
        self._on_fatal_error = context.failed
        self._handlers = context.channel_services
        served = [each for each in channel_endpoints().values() if each.service in self._handlers]
        self._endpoints = {each.number: each for each in served}
        self._services = {each.service: node.resolve_service_name(each.service) for each in served}
        self._server: ChannelServer | None = None
        self._runtime_thread = 0
        self._publisher = (
            node.create_lifecycle_publisher(String, OFFER_TOPIC, latched_qos(1))
            if is_offered(context.values)
            else None
        )

    def open(self) -> None:
        """Open the socket and publish the offer; called on activation."""
        if self._publisher is None:
            return
        try:
            self._server = ChannelServer(
                self._services, self._handle_call, self._warn, self._on_fatal_error
            )
        except OSError as error:
            self._warn(f'there is no local channel, so clients use the services: {error}')
            return
        if is_found_locally(self._node, 'read'):
            domain_id = self._node.context.get_domain_id()
            try:
                self._server.offer_at(
                    new_address(OFFER_KIND, domain_id, self._node.get_namespace())
                )
            except OSError as error:
                self._warn(f'commands will find this robot only through ROS: {error}')
        self._server.start()
        self._publisher.publish(String(data=self._server.offer.to_text()))

    def close(self) -> None:
        """Close the socket; the clients repeat their open calls at the services."""
        if self._server is not None:
            self._server.close()
        self._server = None
        self._runtime_thread = 0

    def destroy(self) -> None:
        """Destroy the publisher."""
        if self._publisher is not None:
            self._node.destroy_lifecycle_publisher(self._publisher)

    # -- in the runtime thread ---------------------------------------------------------------------

    def flush(self) -> None:
        """Send the responses of one step of the runtime together."""
        self._runtime_thread = get_ident()
        if (server := self._server) is not None:
            server.flush()

    # -- in the channel's thread -------------------------------------------------------------------

    def _handle_call(self, call: IncomingCall, number: int, payload: memoryview) -> None:
        server = self._server
        endpoint = self._endpoints.get(number)
        assert server is not None
        reason = self._name_conflicts.conflict or self._name_conflicts.fenced
        if endpoint is None or reason:
            _end_call(server, call, CallStatus.UNAVAILABLE, reason or f'unknown endpoint {number}')
            return
        try:
            request = endpoint.decode_request(payload)
        except (MalformedError, ValueError) as error:
            _end_call(server, call, CallStatus.REFUSED, str(error))
            return
        if getattr(request, 'timeout_ns', 0) > _TIMEOUT_NS_MAX:
            request = replace(request, timeout_ns=_TIMEOUT_NS_MAX)
        self._handlers[endpoint.service](
            request, partial(self._send_response, server, endpoint, call)
        )

    # -- in any thread -----------------------------------------------------------------------------

    def _send_response(
        self, server: ChannelServer, endpoint: ChannelEndpoint, call: IncomingCall, response: Any
    ) -> None:
        try:
            item = endpoint.responses.encode(response)
            if len(item) > ITEM_BYTES_MAX:
                raise EncodeError(f'{len(item)} bytes exceed the limit of {ITEM_BYTES_MAX}')
        except EncodeError as error:
            reason = f'the local channel cannot carry a response of {endpoint.service}: {error}'
            self._warn(reason)
            _end_call(server, call, CallStatus.INTERRUPTED, reason)
            return
        server.respond(call, UnitKind.ITEM, item)
        if get_ident() != self._runtime_thread:
            server.flush()

    def _warn(self, text: str) -> None:
        # Logging can block, so it runs in the executor.
        if (executor := self._node.executor) is None:
            self._log(text)
        else:
            executor.create_task(self._log, text)

    def _log(self, text: str) -> None:
        self._node.get_logger().warning(text, throttle_duration_sec=10.0)


def _end_call(server: ChannelServer, call: IncomingCall, status: CallStatus, reason: str) -> None:
    server.respond(call, UnitKind.END, end_unit(status, reason))
    server.flush()
