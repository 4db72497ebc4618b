"""The HTTP API on a station: the rights of the station's key limit those of its tokens."""

from swarm_testing.dashboard import Served
from swarm_testing.http_api import POINT, Api, problem


def test_api_has_only_the_rights_of_its_station(group, swarm_file, tmp_path):
    server = Served(group, tmp_path / 'token', str(swarm_file), '--as', 'otto', patient=True)
    with Api(server.url, server.token) as api:
        api.wait_until_ready()
        assert problem(api.put('tasks/otto', json={'at': POINT})) == '403 forbidden'
        assert problem(api.put('missions/otto', json={'code': 'tour'})) == '403 forbidden'
        assert problem(api.get('tasks/otto')) == '404 not-found'
        assert api.read('locations')['items'] == []
    assert server.process.interrupt() == 0
