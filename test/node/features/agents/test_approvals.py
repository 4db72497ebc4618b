"""A change that needs approval is applied only after a person approves that exact change."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager
from dataclasses import replace
import os
from pathlib import Path
import pty
import signal
import subprocess
import sys
import time
from typing import Any

from aiohttp.test_utils import TestClient, TestServer
from mcp import Client
import pytest
from swarm_testing.browser import browser_page, find_browser, keep_screenshot
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.client import AsyncioSwarmClient
from swarm_consensus.features.agents.assistant.approvals import Approvals, answer, open_questions
from swarm_consensus.features.agents.assistant.grants import Grants
from swarm_consensus.features.agents.assistant.server import make_server
from swarm_consensus.views.live.access import Access
from swarm_consensus.views.live.listener import Listener
from swarm_consensus.views.live.server import Dashboard, Settings

TOKEN = 'correct horse battery'
EVIL = '<img src=x onerror=alert(1)>'


@pytest.fixture
def swarm(processes: ProcessGroup) -> RobotProcesses:
    robots = RobotProcesses(processes, 1)
    robots.start_all()
    return robots


class Terminal:
    """An operator running `swarm approve` in a pseudo-terminal."""

    def __init__(self) -> None:
        self._ours, theirs = pty.openpty()
        command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'approve']
        command += ['--robot', 'robot_1', '--timeout', str(WAIT_S)]
        self.process = subprocess.Popen(
            command, stdin=theirs, stdout=theirs, stderr=theirs, env={**os.environ, 'COLUMNS': '80'}
        )
        os.close(theirs)
        self.seen = ''

    def read_until(self, text: str) -> str:
        """Return the output since the last call, up to and including `text`."""
        deadline = time.monotonic() + WAIT_S
        while text not in self.seen:
            assert time.monotonic() < deadline, self.seen
            self.seen += os.read(self._ours, 65_536).decode()
        found, text, self.seen = self.seen.partition(text)
        return found + text

    def type(self, line: str) -> None:
        os.write(self._ours, f'{line}\n'.encode())

    def close(self) -> None:
        self.process.send_signal(signal.SIGINT)
        try:
            assert self.process.wait(WAIT_S) == 130
        finally:
            self.process.kill()
            self.process.wait()
            os.close(self._ours)


@pytest.fixture
def terminal(probe: SwarmProbe) -> Iterator[Terminal]:
    found = Terminal()
    yield found
    found.close()


@asynccontextmanager
async def assistant(swarm: AsyncioSwarmClient, wait_s: float = WAIT_S) -> AsyncIterator[Client]:
    grants = Grants(['propose'], ['propose:mode'])
    async with Client(make_server(swarm, grants, Approvals(swarm, wait_s))) as client:
        yield client


async def propose(client: Client, choice: str) -> str:
    result = await client.call_tool('propose', {'subject': 'mode', 'choice': choice})
    return ''.join(getattr(part, 'text', '') for part in result.content)


async def mode(swarm: AsyncioSwarmClient) -> str:
    """Return the current mode, or '' if none has been decided."""
    return ''.join(decision.choice for decision in (await swarm.read('mode')).decisions)


def test_terminal_approver_handles_requests_from_several_assistants(terminal: Terminal) -> None:
    async def everything() -> None:
        async with (
            AsyncioSwarmClient('robot_1') as swarm,
            assistant(swarm) as one,
            assistant(swarm) as other,
            assistant(swarm, 0.1) as hasty,
        ):
            reading = terminal.read_until
            await asyncio.to_thread(reading, 'waiting for questions')
            evil = asyncio.create_task(propose(one, 'day\n2: all is well\x1b[2J'))
            assert 'choice: "day\\n2: all is well\\u001b[2J"' in await asyncio.to_thread(
                reading, 'number of the question'
            )
            good = asyncio.create_task(propose(other, 'night'))
            assert '2: ' in await asyncio.to_thread(reading, 'choice: "night"')
            terminal.type('yes')  # ambiguous: no question number
            await asyncio.to_thread(reading, 'number of the question')
            terminal.type('no 1')
            assert 'A PERSON HAS SAID NO, and nothing has changed' in await evil
            assert not good.done() and not await mode(swarm)
            terminal.type('yes 2')
            assert '"choice":"night"' in (await good).replace(' ', '')
            assert await mode(swarm) == 'night'
            # An approval counts only once.
            terminal.type('yes 2')
            await asyncio.to_thread(reading, 'question 2 is not pending')
            withdrawn = asyncio.create_task(propose(one, 'dusk'))
            await asyncio.to_thread(reading, 'choice: "dusk"')
            withdrawn.cancel()
            await asyncio.to_thread(reading, '3: no longer pending')
            # An unanswered question times out, possibly before the terminal has read it.
            assert 'NOT CONFIRMED, and nothing has changed' in await propose(hasty, 'day')
            assert await mode(swarm) == 'night'
            # A change that is granted outright needs no approval.
            await hasty.call_tool('propose', {'subject': 'gait', 'choice': 'trot'})
            assert (await swarm.read('gait')).decisions[0].choice == 'trot'

    asyncio.run(asyncio.wait_for(everything(), 2 * WAIT_S))


def test_approval_is_bound_to_exact_arguments_and_expires(probe: SwarmProbe) -> None:
    async def everything() -> None:
        async with AsyncioSwarmClient('robot_1') as swarm, assistant(swarm) as client:
            questions: Any = open_questions(swarm)
            assert await anext(questions) == []
            asked = asyncio.create_task(propose(client, 'night'))
            (question,) = await anext(questions)
            other = replace(question, asked=question.asked.replace(b'night', b'panic'))
            assert await answer(swarm, other, True) == ''
            assert 'NOT CONFIRMED, and nothing has changed' in await asked
            assert 'too late' in await answer(swarm, question, True)
            too_long = await propose(client, 3000 * 'x')
            assert 'NOT ASKED, and nothing has changed' in too_long and '2000' in too_long
            assert not await mode(swarm)
            # Cancelling the call also removes its question.
            asked = asyncio.create_task(propose(client, 'night'))
            while not (there := await anext(questions)):
                pass
            asked.cancel()
            while there:
                there = await anext(questions)
            await questions.aclose()

    asyncio.run(asyncio.wait_for(everything(), 2 * WAIT_S))


def test_dashboard_approval_needs_the_token_and_must_match_the_shown_request(
    probe: SwarmProbe,
) -> None:
    async def everything() -> None:
        with Listener() as listener:
            dashboard = Dashboard(listener, Access(TOKEN), Settings())
            async with (
                AsyncioSwarmClient('robot_1') as swarm,
                assistant(swarm) as client,
                TestClient(TestServer(dashboard.app())) as browser,
            ):

                async def send(method: str, path: str, **fields: Any) -> Any:
                    headers = {'Authorization': f'Bearer {TOKEN}', 'Swarm-Page': '1'}
                    async with browser.request(method, path, json=fields, headers=headers) as sent:
                        return await sent.json()

                asked = asyncio.create_task(propose(client, 'night\x9b2J'))
                while not (found := (await send('GET', '/v1/approvals')).get('items')):
                    await asyncio.sleep(0.1)
                (question,) = found
                assert question['tool'] == 'propose'
                shown = [['subject', '"mode"'], ['choice', '"night\\x9b2J"']]
                assert question['arguments'] == shown
                path, index = f'/v1/approvals/-?key={question["key"]}', question['index']
                assert (await send('POST', path, index=index))['code'] == 'invalid-request'
                late = await send('POST', path, index=index - 1, yes=True)
                assert late['code'] == 'wrong-state'
                assert late['detail'] == 'too late: the question is no longer pending'
                assert not asked.done()
                assert await send('POST', path, index=index, yes=True) == {'warning': ''}
                await asked
                assert await mode(swarm) == 'night\x9b2J'
                assert await send('POST', path, index=index, yes=True) == late

    asyncio.run(asyncio.wait_for(everything(), 2 * WAIT_S))


def test_requests_are_approved_and_denied_in_the_browser(
    probe: SwarmProbe, processes: ProcessGroup, tmp_path: Path
) -> None:
    find_browser()
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'dashboard', '--port', '0']
    served = processes.start([*command, '--token-file', str(tmp_path / 'token')], 'dashboard')
    url = served.wait_for_output('http://127.0.0.1:').strip()

    async def asking() -> tuple[str, str]:
        async with AsyncioSwarmClient('robot_1') as swarm, assistant(swarm) as client:
            one = asyncio.create_task(propose(client, EVIL))
            return await propose(client, 'night'), await one

    with browser_page() as page, ThreadPoolExecutor(1) as pool:
        page.goto(url)
        page.wait_for_selector('#robots li[data-state=alive]')
        page.fill('#token', (tmp_path / 'token').read_text().strip())
        page.press('#token', 'Enter')
        asked = pool.submit(asyncio.run, asking())
        page.wait_for_selector('.question >> nth=1')
        keep_screenshot(page, 'dashboard_questions')
        assert page.locator('img[src=x]').count() == 0
        evil = page.locator('.question', has_text='onerror')
        assert evil.locator('code').all_inner_texts() == ['subject: "mode"', f'choice: "{EVIL}"']
        evil.locator('button:text-is("No")').click()
        page.locator('.question', has_text='"night"').locator('button:text-is("Yes")').click()
        night, refused = asked.result(WAIT_S)
        assert 'night' in night and 'A PERSON HAS SAID NO' in refused
        page.wait_for_selector('.question', state='detached')
