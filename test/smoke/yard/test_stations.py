"""Stations: a laptop uses the robots through signed calls, with the rights of its key."""

from __future__ import annotations

import asyncio

import pytest
from swarm_testing.polling import wait_until
from swarm_testing.smoke_swarms import run_command

from swarm_consensus.client import Status, SwarmClient


@pytest.mark.usefixtures('station')
async def test_the_client_works_through_a_station(laptop_domain, monkeypatch):
    monkeypatch.setenv('ROS_DOMAIN_ID', str(laptop_domain))
    async with SwarmClient.connect('robot_1') as client:
        assert (await client.propose('mode', 'a')).status is Status.DECIDED
        fresh = client.decisions('mode', past=False)
        await client.read('mode')
        # The watch misses decisions until the station has subscribed for it.
        heard = asyncio.ensure_future(anext(fresh))
        while not heard.done():
            await client.propose('mode', 'b')
            await asyncio.wait([heard], timeout=1.0)
        assert heard.result().choice == 'b'
        assert (await client.decide('mode', revision_min=2)).choice == 'b'
        await client.put('door', 'open')
        assert (await anext(client.key_events('door'))).value == b'open'
        async with client.lock('shelf'):
            assert (await client.status()).robot == 'robot_1'


def test_commands_use_the_running_station_and_are_audited(station, swarm_file):
    # The key directory has two stations, so these commands could not start their own.
    where = f'--robot robot_2 --swarm-file {swarm_file}'
    run_command(f'swarm kv put gate open {where}')
    assert 'gate' in run_command(f'swarm kv list {where}')
    assert 'acts with the key of olga' in station.output
    wait_until(lambda: 'write_keys:gate' in run_command(f'swarm log read audit {where}'))
