"""A caller of the HTTP API."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
import json
import threading
import time

import httpx

from swarm_consensus.client.swarm_client import SwarmClient
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until

POINT = {'x': 2.5, 'y': 2.0}


class Api(httpx.Client):
    """A client whose paths are below /v1 of a server."""

    def __init__(self, url, token='', **options):
        headers = {'Authorization': f'Bearer {token}'} if token else {}
        super().__init__(
            base_url=f'{url}/v1', headers=headers, timeout=WAIT_S, trust_env=False, **options
        )
        self.url = url
        self.token = token

    def wait_until_ready(self):
        wait_until(lambda: self.get('tasks').is_success)

    def read(self, path, **query):
        return ok(self.get(path, params=query))

    def change(self, path, **body):
        return ok(self.post(path, json=body))

    def events(self, last_id='', path='events'):
        """Yield the fields `event`, `data` and `id` of each server-sent event."""
        deadline_s = time.monotonic() + WAIT_S
        with self.stream('GET', path, headers={'Last-Event-ID': last_id}) as response:
            fields = {}
            for line in response.raise_for_status().iter_lines():
                assert time.monotonic() < deadline_s, 'the expected event has not come'
                name, _, text = line.partition(': ')
                if text:
                    fields[name] = json.loads(text) if name == 'data' else text
                elif fields:
                    yield fields
                    fields = {}


def ok(response):
    """Return the body of a success."""
    assert response.is_success, response.text
    return response.json()


def problem(response):
    """Return the status and the code of an error, such as `404 not-found`."""
    assert response.headers['Content-Type'] == 'application/problem+json', response.text
    body = response.json()
    assert body['status'] == response.status_code and body['detail']
    return f'{body["status"]} {body["code"]}'


@contextmanager
def instant_workers(robots):
    """Run workers that do each step at once; yield the list of the tasks that they have done."""
    done = []
    finished = threading.Event()

    async def handle(task):
        done.append(task.task)

    async def work(robot):
        async with SwarmClient.connect(robot) as client:
            serving = client.tasks.serve(handle, position=(2.5, 2.0), battery=0.8, transports=True)
            worker = asyncio.create_task(serving)
            await asyncio.to_thread(finished.wait)
            worker.cancel()
            with suppress(asyncio.CancelledError):
                await worker

    with ThreadPoolExecutor(len(robots)) as threads:
        workers = [threads.submit(asyncio.run, work(robot)) for robot in robots]
        try:
            yield done
        finally:
            finished.set()
    for worker in workers:
        worker.result()
