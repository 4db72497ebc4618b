"""A program that uses the client loads the client's code and value types, but no robot's code."""

from __future__ import annotations

import json
import re
import subprocess
import sys

from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses

PROGRAM = f"""
import asyncio, json, sys
from swarm_consensus.client import SwarmClient

async def put():
    async with SwarmClient.connect('robot_1', timeout={WAIT_S}) as swarm:
        (await swarm.put('key', 'value', timeout={WAIT_S})).raise_for_status()

asyncio.run(put())
print(json.dumps({{name: getattr(each, '__file__', None) for name, each in sys.modules.items()}}))
"""

GENERATED = re.compile(r'swarm_consensus\.(msg|srv|action)\b')
# Packages with a robot's behaviour, and the modules in them that hold only values.
BEHAVIOUR = re.compile(
    r'core\.(log|storage|loop|radio|members|decide|ros\.node)\.'
    r'|features\.[\w.]+\.(protocol|runtime|engine|store|node|map|landmarks)\b'
)
VALUES = {
    *('activity_policy', 'bounds', 'convert', 'entry', 'errors', 'events', 'feature_values'),
    *('frame', 'kinds', 'messages', 'operations', 'policy', 'record', 'records', 'settings'),
    *('explanations', 'itinerary', 'lazy_records', 'member_parameters', 'status', 'types'),
    *('assignment', 'phase', 'plans', 'replicated_type', 'rows', 'values'),
    *('control_values', 'directive', 'estimates', 'rule_names', 'revisions'),
    *('answers', 'client_errors', 'zones'),
    # The local channel encodes these values.
    *('chunks', 'codec', 'schema', 'validation'),
    # The reader of a zone's view computes the hash of its corners.
    'hashes',
}


def has_behaviour(name: str, file: str) -> bool:
    if file.endswith('__init__.py'):
        return False
    return bool(BEHAVIOUR.search(name)) and name.rpartition('.')[2] not in VALUES


def test_connecting_and_one_put_load_only_the_client_and_values(processes) -> None:
    RobotProcesses(processes, 1).start('robot_1')
    done = subprocess.run(
        [sys.executable, '-c', PROGRAM], env=processes.environment, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stderr
    loaded = json.loads(done.stdout.splitlines()[-1])
    ours = {
        name: file
        for name, file in loaded.items()
        if name.startswith('swarm_consensus.')
        if file and file.endswith('.py') and not GENERATED.match(name)
    }
    assert 'swarm_consensus.features.keyvalue.client.methods' in ours
    assert 'sqlite3' not in loaded
    assert [name for name, file in ours.items() if has_behaviour(name, file)] == []
