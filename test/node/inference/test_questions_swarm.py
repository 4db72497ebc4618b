"""Three real robots with one camera each answer `detect`, `zone`, `select` and `numbers`."""

from concurrent.futures import ThreadPoolExecutor

from geometry_msgs.msg import TransformStamped
import numpy as np
import PIL.Image
from sensor_msgs.msg import CameraInfo, Image
from swarm_testing.commands import swarm
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.presence import SIDE, colour_detector, scene
from swarm_testing.robot_processes import RobotProcesses, names
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection2DArray

from swarm_consensus.core.decide.values.estimates import parse_estimates
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.msg import Belief, Decision

SWARM = """
swarm: watch
robots: 3
processes: {shared: true}
inference:
  - {model: yolo.onnx, classes: [car]}
  - {model: mean.onnx, subject: colour, labels: [red, green, blue], mean: [0]}
  - {model: mean.onnx, subject: light, task: regression, deviation: 0.1, mean: [0]}
subjects:
  intruder: {detect: person}
  vehicle: {detect: car, same_place: true}
  floor: {detect: person, zone: [[-1.05, -1.05], [1.05, -1.05], [1.05, 1.05], [-1.05, 1.05]]}
  colour: {select: red}
  light: {numbers: [r, g, b], tolerance: [0.5, 5, 0.5]}
"""


def from_the_ceiling(frame):
    """Return the transform of a camera that looks straight down from 2.5 m."""
    step = TransformStamped(child_frame_id=frame)
    step.header.frame_id = 'map'
    step.transform.translation.z = 2.5
    step.transform.rotation.x = 1.0
    step.transform.rotation.w = 0.0
    return step


def test_one_sighting_is_enough_and_a_blind_robot_is_no_evidence_of_absence(processes, tmp_path):
    colour_detector(tmp_path / 'yolo.onnx')
    mean_colour_model(tmp_path / 'mean.onnx', [1, 3, 8, 8])
    RobotProcesses.from_text(processes, tmp_path, SWARM).start_all()
    random = np.random.default_rng(1)
    frozen = scene(random, 0.0)
    views = {
        'empty': lambda: scene(random, 0.0),
        'person': lambda: scene(random, 0.95),
        'car': lambda: scene(random, 0.0, car=0.95),
        'covered': lambda: random.integers(0, 4, (SIDE, SIDE, 3), np.uint8),
        'frozen': lambda: frozen,
    }
    with NodeProbe('/robot_1') as probe:
        cameras = [probe.publisher(Image, f'/{robot}/image') for robot in names(3)]
        # Only robot_2 knows where its camera is.
        calibration = probe.publisher(CameraInfo, '/robot_2/camera_info')
        transforms = probe.node.create_publisher(TFMessage, '/robot_2/tf_static', latched_qos(1))
        transforms.publish(TFMessage(transforms=list(map(from_the_ceiling, views))))
        matrix = [SIDE, 0, SIDE / 2, 0, SIDE, SIDE / 2, 0, 0, 1]
        info = CameraInfo(width=SIDE, height=SIDE, k=list(map(float, matrix)))
        decisions = probe.collect(Decision, 'decision', 100)
        beliefs = probe.collect(Belief, '/robot_3/belief', 100)
        detections = probe.collect(Detection2DArray, '/robot_3/detections')

        def show_until(shown, subject, condition):
            def is_met():
                for camera, view in zip(cameras, shown.split(), strict=True):
                    image = Image(height=SIDE, width=SIDE, step=3 * SIDE, encoding='rgb8')
                    image.header.frame_id = view
                    image.data = views[view]().tobytes()
                    camera.publish(image)
                info.header.frame_id = shown.split()[1]
                calibration.publish(info)
                probe.turn(0.2)
                newest = [each for each in decisions if each.subject == subject][-1:]
                return any(map(condition, newest))

            probe.wait_for(is_met)

        def decided(choice):
            return lambda each: (each.status, each.choice) == (Decision.STATUS_DECIDED, choice)

        def undecided(cause):
            return lambda each: each.status == Decision.STATUS_UNDECIDED and cause in each.reason

        def robots_with_a_person(shown, subject):
            """Return the robots whose saved image shows a person, which is a red image."""
            directory = tmp_path / subject
            words = 'decide', subject, '--robot', 'robot_3', '--images', str(directory)
            with ThreadPoolExecutor() as threads:
                # The answer would expire if the cameras waited for the command.
                command = threads.submit(swarm, *words)
                show_until(shown, subject, lambda _: command.done())
            assert command.result()[0] == 0, command.result()
            return {
                path.stem.rpartition('-')[2]
                for path in directory.glob('*.jpg')
                if np.median(PIL.Image.open(path).getchannel('R')) > 200
            }

        show_until('empty empty covered', 'intruder', undecided('robot_3 (the camera'))
        show_until('person empty covered', 'intruder', decided('present'))
        assert robots_with_a_person('person empty covered', 'intruder') == {'robot_1'}
        assert not any(each.choice == 'absent' for each in decisions if each.subject == 'intruder')
        show_until('empty empty empty', 'intruder', decided('absent'))
        show_until('empty empty frozen', 'intruder', undecided(''))
        show_until('person empty person', 'floor', decided('absent'))
        show_until('empty person empty', 'floor', decided('present'))
        assert robots_with_a_person('empty person empty', 'floor') == {'robot_2'}
        show_until('empty covered empty', 'floor', undecided('no robot sees'))
        show_until('car car car', 'vehicle', decided('present'))
        show_until('car car car', 'colour', decided('other'))
        show_until('person person person', 'colour', decided('red'))
        assert robots_with_a_person('person person person', 'colour')
        show_until(
            'person person person',
            'light',
            lambda each: any(abs(x.value - 9.5) < 0.5 for x in parse_estimates(each.choice)[:1]),
        )
    frames = [each.header.frame_id for each in beliefs if each.subject == 'intruder']
    assert 'covered' not in frames
    assert frames.count('frozen') == 1
    detected = {each.header.frame_id for each in detections}
    assert 'car' in detected and 'covered' not in detected
