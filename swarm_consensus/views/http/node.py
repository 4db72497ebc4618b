"""http_node: serves the HTTP API on a robot, without the dashboard's page, while it is active."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack
import sys
from typing import Any

from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.settings.names.renaming import client_remappings
from swarm_consensus.views.http.settings import (
    HTTP_PARAMETERS,
    HttpSettings,
    is_loopback,
    validate_server,
)
from swarm_consensus.views.live.access import Access, read_role_tokens, tls_context
from swarm_consensus.views.live.server import LOOPBACK_HOSTS, Dashboard, Settings
from swarm_consensus.views.live.serving import served_in_thread
from swarm_consensus.views.live.swarm_observer import SwarmObserver
from swarm_consensus.views.manifest import HTTP_NODE


class HttpNode(ManagedNode):
    """
    The lifecycle node; see docs/http.md and docs/parameters.md.

    :param arguments: passed to rclpy's node.
    """

    def __init__(self, **arguments: Any) -> None:
        super().__init__(HTTP_NODE, **arguments)
        self._is_configured = False
        self._server = ExitStack()
        self._settings = NodeParameters(self, frozen=lambda: self._is_configured)
        self.autostart = bool(self._settings.declare(HTTP_PARAMETERS)['autostart'])
        self._settings.warn_of_unknown()

    def configure(self) -> None:
        self._http = HttpSettings.from_values(self._settings.values)
        try:
            validate_server(self._settings.values)
            self._access = Access(role_tokens=read_role_tokens(self._http))
            self._tls = tls_context(self._http)
        except (OSError, ValueError) as error:
            raise StartError(str(error)) from None
        self._is_configured = True

    def activate(self) -> None:
        http = self._http
        hosts = LOOPBACK_HOSTS if is_loopback(http.address) else ()
        # Each client is a node in a context of its own, which does not inherit the remappings.
        remappings = client_remappings(self.get_namespace(), self.resolve_topic_name)
        settings = Settings(hosts=hosts, page=False, http=http, remappings=remappings)
        with ExitStack() as server:
            observer = SwarmObserver(self, http.swarm, follows_work=False)
            server.callback(observer.close)
            app = Dashboard(observer, self._access, settings, log=self.get_logger().info).app()
            try:
                url = server.enter_context(
                    served_in_thread(app, http.address, http.port, self._tls)
                )
            except OSError as error:
                raise StartError(f'cannot serve at {http.address}:{http.port}: {error}') from None
            self._server = server.pop_all()
        self.get_logger().info(f'serving {url}v1/')

    def deactivate(self) -> None:
        self._server.close()

    def release(self) -> None:
        self._is_configured = False


def main(arguments: Sequence[str] | None = None) -> int:
    """Run http_node; returns the exit code."""
    return node_main(HttpNode, HTTP_NODE, __doc__, HTTP_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
