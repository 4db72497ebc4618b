"""A dashboard process for tests."""

from __future__ import annotations

import asyncio
import os
from pathlib import Path
import sys
from typing import Any

from swarm_testing.patience import WAIT_S
from swarm_testing.patient import PATIENT_SWARM, with_support
from swarm_testing.processes import Process, ProcessGroup

# Opens a dialog, which fails the test, if a page treats it as markup.
EVIL = '<img src=x onerror=alert(1)>'


class Served:
    """
    A running `swarm dashboard`; `words` are further arguments.

    :param patient: wait for late responses; for tests that send commands to running robots.
    """

    def __init__(
        self, processes: ProcessGroup, token_file: Path | None, *words: str, patient: bool = False
    ) -> None:
        command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'dashboard', '--port', '0']
        command += words
        environment = processes.environment
        if patient:
            command[:3], environment = PATIENT_SWARM, with_support(environment or os.environ)
        if token_file is not None:
            command += ['--token-file', str(token_file)]
        self.process: Process = processes.start(command, 'dashboard', environment)
        self.url = self.process.wait_for_output('http://127.0.0.1:').strip().rstrip('/')
        self.login = self.process.wait_for_output('log in at ').strip().removeprefix('log in at ')
        made_token = self.login.partition('#token=')[2]
        self.token = made_token if token_file is None else token_file.read_text().strip()

    @property
    def headers(self) -> dict[str, str]:
        return {'Authorization': f'Bearer {self.token}'}


async def read_collections(url: str, path: str = 'changes') -> dict[str, dict[str, Any]]:
    """Return what a new page gets from a WebSocket: the items of each collection, by id."""
    # The import is slow, and most users of this module do not need it.
    import aiohttp

    found: dict[str, dict[str, Any]] = {}
    address = f'{url.rstrip("/")}/api/{path}'
    async with aiohttp.ClientSession() as session, session.ws_connect(address) as socket:
        while True:
            message = await socket.receive_json(timeout=WAIT_S)
            for name, change in message['changes'].items():
                found.setdefault(name, {}).update(change['set'])
            if not message['more']:
                return found


def collections(url: str, path: str = 'changes') -> dict[str, dict[str, Any]]:
    """Like `read_collections`, without an event loop."""
    return asyncio.run(read_collections(url, path))
