"""Real detectors of two robots on one camera topic, which a second camera joins."""

from diagnostic_msgs.msg import DiagnosticArray
from geometry_msgs.msg import Quaternion, Transform, TransformStamped
import numpy as np
from sensor_msgs.msg import Image
from std_msgs.msg import Header
from swarm_testing.finding_codes import produces
from swarm_testing.node_probe import NodeProbe
from swarm_testing.presence import colour_detector, scene
from swarm_testing.robot_processes import RobotProcesses
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.health.finding import findings_from_text
from swarm_consensus.core.ros.transform_topics import STATIC
from swarm_consensus.msg import Belief

SWARM = """
swarm: s
robots:
  - {{name: robot_1, inference: [{{model: {model}, topic: /camera}}]}}
  - {{name: robot_2, inference: [{{model: {model}, topic: /camera, rotate: 90}}]}}
subjects: {{someone: {{detect: person}}}}
"""


def findings_of(statuses, robot):
    """Return the texts of the findings in the robot's newest status."""
    own = [x for message in statuses for x in message.status if x.hardware_id == robot]
    texts = [pair.value for x in own[-1:] for pair in x.values if pair.key == 'findings']
    return ' '.join(finding.text for text in texts for finding in findings_from_text(text))


@produces('camera-shared')
def test_camera_counts_once_follows_its_transform_and_two_give_only_sightings(processes, tmp_path):
    colour_detector(tmp_path / 'm.onnx')
    robots = RobotProcesses.from_text(processes, tmp_path, SWARM.format(model=tmp_path / 'm.onnx'))
    node = robots.start('robot_1/inference_node')
    robots.start('robot_2/inference_node')
    random = np.random.default_rng(1)
    with NodeProbe('/robot_1') as probe:
        cameras = [probe.publisher(Image, '/camera') for _ in range(2)]
        beliefs = probe.collect(Belief, 'belief')
        duplicates = probe.collect(Belief, '/robot_2/belief')
        statuses = probe.collect(DiagnosticArray, '/diagnostics')

        def show(*shown):
            """Publish a scene on each of the first cameras, with its name as the frame."""
            for camera, name in zip(cameras, shown, strict=False):
                image = scene(random, person=0.92 if name == 'person' else 0.0)
                height, width = image.shape[:2]
                message = Image(height=height, width=width, step=3 * width, encoding='rgb8')
                message.header.frame_id = name
                message.data = image.tobytes()
                camera.publish(message)
                probe.turn(0.1)
            return findings_of(statuses, 'robot_1'), findings_of(statuses, 'robot_2')

        def frames(messages):
            return [each.header.frame_id for each in messages]

        probe.wait_for(lambda: 'already counts for robot_1' in show('empty')[1] and beliefs)
        # The second publisher is idle so far.
        assert not show('empty')[0]
        probe.wait_for(lambda: 'more than one publisher' in show('person', 'empty')[0])
        beliefs.clear()
        duplicates.clear()
        probe.wait_for(lambda: show('person', 'empty') and len(beliefs) >= 5)
        assert set(frames(beliefs)) == {'person'} and not duplicates
        probe.wait_for(lambda: not show('empty')[0] and 'empty' in frames(beliefs))

        upside_down = TransformStamped(
            header=Header(frame_id='base_link'),
            child_frame_id='empty',
            transform=Transform(rotation=Quaternion(x=0.5, y=0.5, z=0.5, w=0.5)),
        )
        probe.publisher(TFMessage, 'tf_static', STATIC).publish(TFMessage(transforms=[upside_down]))
        probe.wait_for(lambda: show('empty') and 'images by 180 degrees' in node.output)
