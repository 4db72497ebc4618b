"""A real robot answers one subject from two topics of the user's detectors and from a model."""

from diagnostic_msgs.msg import DiagnosticArray
import numpy as np
from rclpy.qos import qos_profile_sensor_data
from sensor_msgs.msg import Image
from swarm_testing.finding_codes import produces
from swarm_testing.node_probe import NodeProbe
from swarm_testing.presence import SIDE, colour_detector, scene
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.smoke_swarms import run_command
from vision_msgs.msg import Detection2D, Detection2DArray, ObjectHypothesisWithPose

from swarm_consensus.core.health.finding import findings_from_text
from swarm_consensus.msg import Decision

SWARM = """
swarm: watch
robots: 1
processes: {shared: true}
inference:
  - {model: yolo.onnx}
detections:
  - {topic: front, labels: [person, car]}
  - {topic: rear}
subjects:
  intruder: {detect: person}
"""


def detections(class_ids, score):
    message = Detection2DArray()
    for class_id in class_ids:
        result = ObjectHypothesisWithPose()
        result.hypothesis.class_id = class_id
        result.hypothesis.score = score
        message.detections.append(Detection2D(results=[result]))
    return message


@produces('label-never-detected', 'detections-unusable')
def test_one_sighting_is_enough_and_absent_needs_each_camera(processes, tmp_path):
    colour_detector(tmp_path / 'yolo.onnx')
    RobotProcesses.from_text(processes, tmp_path, SWARM).start_all()
    random = np.random.default_rng(1)
    with NodeProbe('/robot_1') as probe:
        camera = probe.publisher(Image, 'image')
        topics = [
            probe.publisher(Detection2DArray, 'front', qos_profile_sensor_data),
            probe.publisher(Detection2DArray, 'rear'),
        ]
        decisions = probe.collect(Decision, 'decision', 100)
        diagnostics = probe.collect(DiagnosticArray, '/diagnostics', 100)

        def show_until(condition, front, rear, person=0.0, score=0.8):
            def is_met():
                image = Image(height=SIDE, width=SIDE, step=3 * SIDE, encoding='rgb8')
                image.data = scene(random, person).tobytes()
                camera.publish(image)
                for topic, class_ids in zip(topics, (front, rear), strict=True):
                    if class_ids is not None:
                        topic.publish(detections(class_ids, score))
                probe.turn(0.2)
                return condition()

            probe.wait_for(is_met)

        def newest(status):
            return [each for each in decisions[-1:] if each.status == status]

        def decided(choice):
            return lambda: any(x.choice == choice for x in newest(Decision.STATUS_DECIDED))

        def undecided():
            return newest(Decision.STATUS_UNDECIDED)

        def found(words):
            return lambda: any(
                words in f'{finding.code} {finding.text} {finding.fix}'
                for message in diagnostics
                for status in message.status
                for pair in status.values
                if pair.key == 'findings'
                for finding in findings_from_text(pair.value)
            )

        show_until(found('silence is no evidence of absence'), [], None)
        show_until(decided('present'), ['0'], None)
        show_until(found('label-never-detected'), [], [])
        show_until(found('detections-unusable'), [], ['0'])
        show_until(undecided, [], [])
        show_until(found("camera detections_node_2, class_id '0' is a number"), [], [])
        assert not any(each.choice == 'absent' for each in decisions)
        show_until(decided('present'), [], ['person'])
        show_until(decided('absent'), ['1'], [])
        show_until(decided('present'), [], [], person=0.95)
        show_until(decided('absent'), [], [])
        show_until(undecided, [], None)
        show_until(decided('absent'), [], [])

        # With the keys of the start, a score of 0.12 is a miss.
        calibrated = tmp_path / 'calibrated.yaml'
        text = (tmp_path / 'swarm.yaml').read_text()
        calibrated.write_text(text.replace('topic: front', 'topic: front, sighting_score: 0.1'))
        run_command(f'swarm tune {calibrated} --robot robot_1')
        show_until(decided('present'), ['0'], [], score=0.12)
