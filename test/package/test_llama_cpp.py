"""
The judge uses the answers of a real llama.cpp server with a small model.

The test installs llama.cpp from conda-forge, unless `llama-server` is on the PATH, and downloads
the model by name (270 MB).
"""

from __future__ import annotations

from collections.abc import Iterator
import json
import os
from pathlib import Path
import shutil
import socket
import subprocess
import tempfile
import time

import pytest
from swarm_testing.environment import without_bootstrap
from swarm_testing.scratch_environment import run, scratch_python

from swarm_consensus.features.agents.judge.endpoint import ChatEndpoint
from swarm_consensus.features.agents.judge.endpoint_settings import chat_url
from swarm_consensus.features.agents.judge.judge import EndpointError, Judge
from swarm_consensus.features.agents.judge.question import Case, LabelQuestion
from swarm_consensus.features.agents.judge.replies import AnswerError

pytestmark = [pytest.mark.download, pytest.mark.network, pytest.mark.timeout(3600)]

MODEL = 'HuggingFaceTB/SmolLM2-135M-Instruct'
TOOLS = ('gguf', 'huggingface_hub', 'ml_dtypes', 'safetensors')
PATIENCE_S = 600.0
NOTES = (
    'The door is wide open.',
    'The door is closed and locked.',
    '12 s ago, scout: a cart drove through the door',
    '3 min ago, guard: the latch is in its lock',
    'The way to the yard is free.',
)


def llama_server(directory: Path) -> str | Path:
    """Return the server executable; install it into the directory if necessary."""
    if program := shutil.which('llama-server'):
        return program
    tool = next(filter(shutil.which, ('micromamba', 'mamba', 'conda')), None)
    if tool is None:
        missing = 'needs llama-server, micromamba, mamba or conda on the PATH'
        (pytest.fail if os.environ.get('CI') == 'true' else pytest.skip)(missing)
    channel = '--override-channels', '--channel', 'conda-forge'
    run(tool, 'create', '--yes', '--prefix', directory, *channel, 'llama.cpp=*=cpu*')
    return directory / 'bin' / 'llama-server'


def first_answer(endpoint: ChatEndpoint, server: subprocess.Popen, log: Path) -> str:
    """Wait until the model is loaded, and return its answer to a simple question."""
    message = {'role': 'user', 'content': 'What is the capital of France?'}
    request = json.dumps({'messages': [message], 'max_tokens': 8, 'temperature': 0}).encode()
    deadline_s = time.monotonic() + PATIENCE_S
    while True:
        try:
            return json.loads(endpoint.post(request))['choices'][0]['message']['content']
        except EndpointError:
            assert server.poll() is None and time.monotonic() < deadline_s, log.read_text()
            time.sleep(0.5)


@pytest.fixture
def endpoint(repository: Path) -> Iterator[ChatEndpoint]:
    # pytest would keep tmp_path, which would hold 1 GB.
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        program = llama_server(directory / 'llama')
        model, log = directory / 'model.gguf', directory / 'server.log'
        python = scratch_python(directory / 'tools', *TOOLS)
        run(python, repository / 'test' / 'support' / 'export_gguf.py', MODEL, model)
        with socket.create_server(('127.0.0.1', 0)) as free:
            port = free.getsockname()[1]
        command = [program, '--model', model, '--host', '127.0.0.1', '--port', str(port)]
        command += ['--threads', '1', '--parallel', '1', '--ctx-size', '512']
        with log.open('w') as output:
            server = subprocess.Popen(
                command, env=without_bootstrap(), stdout=output, stderr=subprocess.STDOUT
            )
        try:
            endpoint = ChatEndpoint(chat_url(f'http://127.0.0.1:{port}'), '', PATIENCE_S)
            assert 'Paris' in first_answer(endpoint, server, log), 'the conversion is wrong'
            yield endpoint
        finally:
            server.kill()
            server.wait()


def test_judge_parses_at_least_19_of_20_llama_cpp_answers(endpoint: ChatEndpoint, figure) -> None:
    # The judge reads these fields for each request, so each answer gets its own seed.
    fields: dict[str, int] = {}
    judge = Judge(LabelQuestion('Is the door open?', ['open', 'closed']), 1, fields, endpoint.post)
    unused = []
    for seed in range(20):
        fields['seed'] = seed
        try:
            shares = judge.judge(Case((NOTES[seed % len(NOTES)],)))
        except AnswerError as error:
            unused.append(f'seed {seed}: {error}')
        else:
            assert shares.sum() == pytest.approx(1.0) and shares[0] != shares[1], seed
    figure(f'llama.cpp with {MODEL}: {20 - len(unused)} of 20 answers used')
    assert len(unused) <= 1, unused
    assert not judge.unsupported
