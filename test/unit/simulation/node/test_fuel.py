"""A world from Gazebo Fuel, and files in the home directory."""

from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
import shutil
import threading
import zipfile

import pytest
from swarm_testing import gazebo

from swarm_consensus.cli._support.validation import require_valid
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.gazebo import fuel, sdf
from swarm_consensus.simulation.gazebo.installation import Gazebo
from swarm_consensus.simulation.gazebo.plan import WORLD_FILE, GazeboOptions, prepare

URL = 'http://127.0.0.1:9/1.0/Lab/worlds/Big%20Hall'
WORLD = '<sdf version="1.9"><world name="{}"/></sdf>'


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    monkeypatch.setenv('HOME', str(tmp_path))
    monkeypatch.delenv('GZ_FUEL_CACHE_PATH', raising=False)


@pytest.fixture
def planned_world(tmp_path, monkeypatch):
    """Return a function that plans a run without Gazebo, and returns the name of its world."""
    monkeypatch.setattr(Gazebo, 'egl_environment', lambda self: {})

    def plan(**options):
        swarm = parse_swarm('swarm: s\nrobots: [a]\n', 'swarm.yaml')
        planned = prepare(swarm, Gazebo(tmp_path, 9), GazeboOptions(**options), tmp_path)
        require_valid(swarm, planned.nodes)
        return sdf.read(tmp_path / WORLD_FILE)[0].get('name')

    return plan


@pytest.mark.parametrize(
    ('suffix', 'name'),
    [('', 'v10'), ('/', 'v10'), ('/tip', 'v10'), ('/2', 'v2'), ('/2/files/night.sdf', 'night')],
)
def test_cached_world_needs_no_download(planned_world, tmp_path, suffix, name):
    for version in (2, 10):
        directory = tmp_path / f'.gz/fuel/127.0.0.1%3A9/lab/worlds/big hall/{version}'
        directory.mkdir(parents=True)
        (directory / 'hall.sdf').write_text(WORLD.format(f'v{version}'))
        (directory / 'night.sdf').write_text(WORLD.format('night'))
    assert planned_world(world=URL + suffix) == name


def test_ros_gz_bridge_passes_validation(planned_world):
    assert planned_world(ros_gz=True)


def test_url_of_a_model_is_refused(planned_world):
    with pytest.raises(ValueError, match='is not a Fuel world'):
        planned_world(world=URL.replace('worlds', 'models'))


def test_world_model_and_bridge_paths_expand_tilde(planned_world, tmp_path, repository):
    (tmp_path / 'hall.sdf').write_text(WORLD.format('hall'))
    shutil.copy(repository / 'models/swarm_robot/model.sdf', tmp_path)
    shutil.copy(repository / 'launch/gazebo_bridge.yaml', tmp_path)
    options = {'world': '~/hall.sdf', 'model': '~/model.sdf', 'bridge': '~/gazebo_bridge.yaml'}
    assert planned_world(**options) == 'hall'


@pytest.mark.slow
def test_gz_downloads_a_world_once(tmp_path):
    found = gazebo.require()
    served = tmp_path / 'served'
    # The versions of gz-fuel-tools differ in the case of the names that they request.
    for path in ('Lab/worlds/Big Hall/tip/Big Hall.zip', 'lab/worlds/big hall/tip/big hall.zip'):
        (served / '1.0' / path).parent.mkdir(parents=True)
        with zipfile.ZipFile(served / '1.0' / path, 'w') as archive:
            archive.writestr('hall.sdf', WORLD.format('hall'))
    handler = partial(SimpleHTTPRequestHandler, directory=served)
    with HTTPServer(('127.0.0.1', 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = URL.replace(':9/', f':{server.server_port}/')
        try:
            file = fuel.world_file(url, found)
            with pytest.raises(ValueError, match=r'left no SDF file.*404'):
                fuel.world_file(url + 's', found)
        finally:
            server.shutdown()
    assert file.read_text() == WORLD.format('hall')
    assert fuel.world_file(url, found) == file
