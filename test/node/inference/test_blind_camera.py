"""A real inference_node whose camera goes dark, and then recovers."""

from diagnostic_msgs.msg import DiagnosticArray
import numpy as np
import pytest
from sensor_msgs.msg import Image
from std_msgs.msg import Header
from swarm_testing.finding_codes import produces
from swarm_testing.node_probe import NodeProbe
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.seeds import rest_in_soak
from vision_msgs.msg import Detection2DArray

from swarm_consensus.core.health.finding import findings_from_text


@pytest.mark.parametrize('mode', rest_in_soak(['default', 'report']))
@produces('camera-blind')
def test_dark_camera_is_a_finding_and_gives_evidence_only_on_request(
    processes, repository, tmp_path, mode
):
    model = repository / 'models' / 'object_detector.onnx'
    setting = '' if mode == 'default' else f'blind_camera: {mode}'
    entry = f'{{task: detection, model: {model}, {setting}}}'
    content = f'swarm: s\nrobots: 1\ninference: [{entry}]'
    RobotProcesses.from_text(processes, tmp_path, content).start('robot_1/inference_node')
    noise = np.random.default_rng(1)
    with NodeProbe('/robot_1') as probe:
        camera = probe.publisher(Image, 'image')
        detections = probe.collect(Detection2DArray, 'detections')
        blind = probe.collect(Header, 'blind_images')
        statuses = probe.collect(DiagnosticArray, '/diagnostics')

        def is_reported(level, frame):
            pixels = noise.integers(level, level + 4, 4800, np.uint8).tobytes()
            header = Header(frame_id=frame)
            camera.publish(
                Image(header=header, height=60, width=80, step=80, encoding='mono8', data=pixels)
            )
            probe.turn(0.1)
            return any(
                finding.code == 'camera-blind'
                for message in statuses[-1:]
                for status in message.status
                for pair in status.values
                if pair.key == 'findings'
                for finding in findings_from_text(pair.value)
            )

        probe.wait_for(lambda: not is_reported(120, 'wall') and detections)
        probe.wait_for(lambda: is_reported(2, 'dark') and blind)
        probe.wait_for(lambda: not is_reported(120, 'wall'))
    assert {each.frame_id for each in blind} == {'dark'}
    assert any(each.header.frame_id == 'dark' for each in detections) == (mode == 'report')
