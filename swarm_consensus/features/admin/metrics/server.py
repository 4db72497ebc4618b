"""
The HTTP server of the endpoint.

A fixed number of threads serve one request at a time, and further clients wait in the kernel. So no
client can use up the threads or file descriptors of the robot.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
import socket
import threading
from typing import Any, cast

from swarm_consensus.features.admin.metrics.listener import ROBOT_HEADER

THREADS = 4
CLIENT_TIMEOUT_S = 3.0
ACCEPT_RETRY_S = 0.5
# Prometheus' text format. Other clients read it as plain text.
CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

Page = Callable[[], tuple[HTTPStatus, str]]


class EndpointServer:
    """
    Serves pages from construction until `close`.

    :param listener: a listening socket; the server closes it.
    :param pages: returns the status and the text of each path; called in the server's threads.
    :param robot: the value of `ROBOT_HEADER`.
    :param failed: called with an exception that a page raised.
    """

    def __init__(
        self,
        listener: socket.socket,
        pages: Mapping[str, Page],
        robot: str,
        failed: Callable[[Exception], None],
    ) -> None:
        self._listener = listener
        self._pages = pages
        self._failed = failed
        self.robot = robot
        self._closed = threading.Event()
        for _ in range(THREADS):
            threading.Thread(target=self._serve, name='metrics', daemon=True).start()

    def close(self) -> None:
        """Free the port, without waiting for clients."""
        self._closed.set()
        # On Linux this wakes the threads in accept(). Other systems raise, and do so on close().
        with suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def page(self, path: str) -> tuple[HTTPStatus, str]:
        """Return the status and the text of a path."""
        if path not in self._pages:
            return HTTPStatus.NOT_FOUND, f'no such page; there are {", ".join(self._pages)}\n'
        try:
            return self._pages[path]()
        except Exception as error:  # noqa: BLE001 -- monitoring must not stop the robot
            self._failed(error)
            return HTTPStatus.INTERNAL_SERVER_ERROR, f'{error!r}\n'

    def _serve(self) -> None:
        while not self._closed.is_set():
            try:
                connection, peer = self._listener.accept()
            except OSError:
                # The server is closed, or the process is out of file descriptors.
                self._closed.wait(ACCEPT_RETRY_S)
                continue
            # A client may disconnect at any time.
            with connection, suppress(OSError):
                _Handler(connection, peer, cast('Any', self))


class _Handler(BaseHTTPRequestHandler):
    timeout = CLIENT_TIMEOUT_S

    def do_GET(self) -> None:
        server = cast('EndpointServer', self.server)
        status, text = server.page(self.path.partition('?')[0])
        body = text.encode(errors='replace')
        self.send_response(status)
        self.send_header('Content-Type', CONTENT_TYPE)
        self.send_header('Content-Length', str(len(body)))
        self.send_header('Cache-Control', 'no-store')
        self.send_header(ROBOT_HEADER, server.robot)
        self.end_headers()
        if self.command == 'GET':
            self.wfile.write(body)

    def do_HEAD(self) -> None:
        self.do_GET()

    def log_message(self, *_arguments: Any, **_options: Any) -> None:
        """Keep requests out of the robot's log."""
