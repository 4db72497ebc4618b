"""The processes of a robot do not load large libraries and message types that they do not use."""

from __future__ import annotations

import json
import subprocess
import sys

from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup

# Starts a node, and lists the modules in place of spinning. A fork server would preload some.
NODE = """
import importlib, json, sys
node = importlib.import_module(sys.argv[1])
from swarm_consensus.core.ros import executor
executor.spin = lambda *_: print(json.dumps(list(sys.modules)))
sys.exit(node.main())
"""
RELAY = """
import json, sys
import swarm_consensus.core.radio.link.dds_relay
print(json.dumps(list(sys.modules)))
"""
UNUSED = {
    *('em', 'lark', 'rosidl_generator_py.generate_py_impl'),
    *('importlib.metadata', 'html', 'xml.etree.ElementTree'),
    *('PIL', 'onnx', 'scipy', 'cryptography'),
    *('std_msgs.msg._color_rgba', 'swarm_consensus.msg._memory', 'swarm_consensus.srv._recall'),
}


def loaded(processes: ProcessGroup, *arguments: str) -> set[str]:
    done = subprocess.run(
        [sys.executable, '-c', *arguments],
        env=processes.environment,
        capture_output=True,
        text=True,
        timeout=WAIT_S,
    )
    assert done.returncode == 0, done.stderr
    return set(json.loads(done.stdout.splitlines()[-1]))


def loaded_by_node(processes: ProcessGroup, module: str, **parameters: object) -> set[str]:
    given = [x for name, each in parameters.items() for x in ('-p', f'{name}:={json.dumps(each)}')]
    return loaded(processes, NODE, f'swarm_consensus.{module}', '--ros-args', *given)


def test_consensus_node_imports_no_unused_modules(processes: ProcessGroup) -> None:
    modules = loaded_by_node(
        processes, 'core.ros.node.consensus_node', swarm='test', robot='robot_1', robots=['robot_1']
    )
    assert 'swarm_consensus.srv._stop' in modules
    assert not modules & {*UNUSED, 'onnxruntime'}


def test_camera_inference_node_imports_no_unused_modules(processes: ProcessGroup, tmp_path) -> None:
    model = mean_colour_model(tmp_path / 'model.onnx', (1, 3, 8, 8))
    modules = loaded_by_node(
        processes,
        'inference.node.inference_node',
        model=str(model),
        robot='robot_1',
        subject='colour',
        labels=['red', 'green', 'blue'],
    )
    assert {'onnxruntime', 'sensor_msgs.msg._image'} <= modules
    assert not modules & {*UNUSED, 'sqlite3', 'sensor_msgs.msg._imu', 'swarm_consensus.srv._stop'}


def test_private_link_relay_imports_no_unused_modules(processes: ProcessGroup) -> None:
    modules = loaded(processes, RELAY)
    robot = ('core.loop.values.config', 'core.loop.values.events', 'core.manifest', 'msg._decision')
    assert 'swarm_consensus.msg._frame' in modules
    assert not modules & {*UNUSED, *(f'swarm_consensus.{name}' for name in robot)}
