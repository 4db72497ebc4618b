"""Three real robots answer subjects with `detect`, `select` and `numbers` from one camera each."""

import numpy as np
from sensor_msgs.msg import Image
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.presence import SIDE, colour_detector, scene
from swarm_testing.robot_processes import RobotProcesses, names
from vision_msgs.msg import Detection2DArray

from swarm_consensus.core.decide.values.estimates import parse_estimates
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
  colour: {select: red}
  light: {numbers: [r, g, b], tolerance: [0.5, 5, 0.5]}
"""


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
                probe.turn(0.2)
                newest = [each for each in decisions if each.subject == subject][-1:]
                return any(map(condition, newest))

            probe.wait_for(is_met)

        def decided(choice):
            return lambda each: (each.status, each.choice) == (Decision.STATUS_DECIDED, choice)

        def undecided(cause):
            return lambda each: each.status == Decision.STATUS_UNDECIDED and cause in each.reason

        show_until('empty empty covered', 'intruder', undecided('robot_3 (the camera'))
        show_until('person empty covered', 'intruder', decided('present'))
        assert not any(each.choice == 'absent' for each in decisions if each.subject == 'intruder')
        show_until('empty empty empty', 'intruder', decided('absent'))
        show_until('empty empty frozen', 'intruder', undecided(''))
        show_until('car car car', 'vehicle', decided('present'))
        show_until('car car car', 'colour', decided('other'))
        show_until('person person person', 'colour', decided('red'))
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
