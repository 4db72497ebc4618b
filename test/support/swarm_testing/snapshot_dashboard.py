"""Runs `swarm` with a dashboard that also serves its whole `SwarmView`, at /api/snapshot."""

import runpy

from aiohttp import web
import msgspec

from swarm_consensus.views.console.panel import Panel
from swarm_consensus.views.live import server


class SnapshotPanel(Panel):
    def routes(self):
        return [web.get('/api/snapshot', self._snapshot)]

    async def _snapshot(self, _request):
        return web.json_response(body=msgspec.json.encode(await self.context.look()))


if __name__ == '__main__':
    server.PANELS += (SnapshotPanel,)
    runpy.run_module('swarm_consensus.cli.main', run_name='__main__', alter_sys=True)
