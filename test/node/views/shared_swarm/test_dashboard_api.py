"""The dashboard of a real swarm, over HTTP."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
import stat
from typing import Any

import aiohttp
from swarm_testing.dashboard import Served
from swarm_testing.polling import until


async def picture_when(viewer: Any, wanted: Callable[[dict[str, Any]], object]) -> dict[str, Any]:
    """Return the first snapshot that satisfies `wanted`."""
    return await until(viewer.receive_json, wanted)


def newest_is_shift_on_all_robots(picture: dict[str, Any]) -> bool:
    newest = picture['decisions'][-1:]
    return any(line['subject'] == 'shift' and len(line['known_by']) == 3 for line in newest)


def test_dashboard_views_show_an_http_proposal_and_a_leader_change(
    swarm, probe, processes, tmp_path
):
    served = Served(processes, tmp_path / 'token', patient=True)
    assert stat.S_IMODE((tmp_path / 'token').stat().st_mode) == 0o600

    async def talk() -> None:
        async with aiohttp.ClientSession(served.url) as session:
            viewer = await session.ws_connect('/api/live')
            together = [swarm.names]
            # The dashboard calls the leader only if it receives from it directly.
            picture = await picture_when(
                viewer,
                lambda p: (
                    p['parts'] == together
                    and p['leader']
                    and all(row['heard'] for row in p['robots'])
                ),
            )
            fields = {'subject': 'shift', 'choice': 'night', 'expected_revision': 0}
            async with session.post('/api/propose', json=fields) as response:
                assert response.status == 401
            async with session.post(
                '/api/propose', json=fields, headers=served.headers
            ) as response:
                answer = await response.json()
            assert (response.status, answer['status'], answer['robot']) == (
                200,
                'DECIDED',
                picture['leader'],
            )
            picture = await picture_when(viewer, newest_is_shift_on_all_robots)
            line = picture['decisions'][-1]
            assert (line['subject'], line['choice'], line['index']) == (
                'shift',
                'night',
                answer['index'],
            )
            # The swarm refuses the same proposal a second time, and gives a reason.
            async with session.post(
                '/api/propose', json=fields, headers=served.headers
            ) as response:
                answer = await response.json()
            assert answer['status'] == 'REFUSED' and answer['reason']
            before = picture['leader']
            async with session.post('/api/transfer', json={}, headers=served.headers) as response:
                answer = await response.json()
            assert answer['status'] == 'DECIDED' and answer['leader'] not in ('', before)
            await picture_when(viewer, lambda p: p['leader'] == answer['leader'])
            async with session.post('/api/stop', json={}) as response:
                assert response.status == 401
            async with session.post('/api/stop', json={}, headers=served.headers) as response:
                stopped = await response.json()
            # The robots have no gates, so it is unknown whether they are at rest.
            moving = ', '.join(f'{robot} UNKNOWN' for robot in swarm.names)
            assert (stopped['status'], stopped['reason']) == ('NOT ALL AT REST', moving)
            async with session.post('/api/release', json={}, headers=served.headers) as response:
                released = await response.json()
            assert (released['status'], released['stops']) == ('DECIDED', stopped['stops'])

    asyncio.run(talk())
    assert probe.proposed(probe.propose('robot_1', 'shift', 'day')).revision == 2
    assert served.process.interrupt() == 0
