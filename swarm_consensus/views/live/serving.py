"""Runs a web application with a bounded number of connections."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
import concurrent.futures
from contextlib import asynccontextmanager, closing, contextmanager
from itertools import islice
import logging
import ssl
from typing import Any

from aiohttp import web
from aiohttp.http import HttpProcessingError

# Half of the usual limit on file descriptors.
CONNECTIONS_MAX = 512
HANDSHAKE_S = 5.0
# The time that open requests get at a shutdown.
SHUTDOWN_S = 2.0
# aiohttp stops reading a body when it has buffered twice this.
READ_BUFFER_BYTES = 16_384


def _is_server_error(record: logging.LogRecord) -> bool:
    # Malformed HTTP gets 400. Its traceback would let any port scanner fill the log.
    return not (record.exc_info and isinstance(record.exc_info[1], HttpProcessingError))


_LOGGER = logging.getLogger(__name__)
_LOGGER.addFilter(_is_server_error)


@asynccontextmanager
async def served(
    app: web.Application, host: str, port: int, tls: ssl.SSLContext | None = None
) -> AsyncIterator[str]:
    """Serve an application, and yield its URL; raise OSError if the address is not available."""
    busy: set[web.RequestHandler] = set()

    @web.middleware
    async def note_busy(
        request: web.Request, handler: Callable[[web.Request], Awaitable[web.StreamResponse]]
    ) -> web.StreamResponse:
        busy.add(request.protocol)
        try:
            return await handler(request)
        finally:
            busy.discard(request.protocol)

    def accept() -> web.RequestHandler:
        # The oldest idle connections make room, so that they cannot lock a new caller out.
        assert runner.server is not None
        transports = {each: each.transport for each in runner.server.connections if each.transport}
        idle = (transport for each, transport in transports.items() if each not in busy)
        for transport in islice(idle, max(0, len(transports) + 1 - CONNECTIONS_MAX)):
            transport.abort()
        return runner.server()

    app.middlewares.append(note_busy)
    runner = web.AppRunner(
        app,
        access_log=None,
        logger=_LOGGER,
        shutdown_timeout=SHUTDOWN_S,
        read_bufsize=READ_BUFFER_BYTES,
    )
    await runner.setup()
    try:
        server = await asyncio.get_running_loop().create_server(
            accept, host, port, ssl=tls, ssl_handshake_timeout=HANDSHAKE_S if tls else None
        )
        with closing(server):
            name = f'[{host}]' if ':' in host else host
            yield f'{"https" if tls else "http"}://{name}:{server.sockets[0].getsockname()[1]}/'
    finally:
        await runner.cleanup()


@contextmanager
def served_in_thread(
    app: web.Application, host: str, port: int, tls: ssl.SSLContext | None = None
) -> Iterator[str]:
    """Like `served`, with an event loop in a thread of its own."""
    url: concurrent.futures.Future[str] = concurrent.futures.Future()
    stop: concurrent.futures.Future[None] = concurrent.futures.Future()

    async def serve() -> None:
        async with served(app, host, port, tls) as address:
            url.set_result(address)
            await asyncio.wrap_future(stop)

    with concurrent.futures.ThreadPoolExecutor(1, 'http') as thread:
        ended: concurrent.futures.Future[Any] = thread.submit(asyncio.run, serve())
        try:
            concurrent.futures.wait([url, ended], return_when=concurrent.futures.FIRST_COMPLETED)
            if not url.done():
                # Raises the error of the start.
                ended.result()
            yield url.result()
        finally:
            stop.set_result(None)
    ended.result()
