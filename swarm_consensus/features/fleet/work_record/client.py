"""Sends the name of a requester beside each change; a client loads this for its first change."""

from __future__ import annotations

from swarm_consensus.core.client.channels import RobotChannel
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.radio.wire.errors import EncodeError
from swarm_consensus.features.fleet.work_record.manifest import NAME_REQUESTER
from swarm_consensus.features.fleet.work_record.messages import NameRequest
from swarm_consensus.srv import NameRequester


class NameSender:
    """Sends names without waiting for a response, which could not change the result of a call."""

    def __init__(self, connection: RobotConnection) -> None:
        self._routes = connection.routes(NameRequester, NAME_REQUESTER)

    def send(self, name: str, robot: RobotChannel, request_id: str) -> bool:
        """
        Send a name, under the lock of the channels.

        :returns: False if the robot's service has not been discovered yet.
        """
        routes = self._routes
        if routes.has_channel(robot):
            assert routes.endpoint is not None and robot.socket is not None
            try:
                payload = routes.endpoint.encode_request(NameRequest(0, request_id, name))
            except EncodeError:
                # The request id is invalid, which the response to the change reports.
                return True
            number = next(routes.channels.numbers)
            robot.socket.send(number, routes.endpoint.number, payload, gather=False)
            return True
        client = routes.clients[robot.index]
        if not client.service_is_ready():
            return False
        request = NameRequester.Request(request_id=request_id, name=name)
        client.remove_pending_request(client.call_async(request))
        return True
