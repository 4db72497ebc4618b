"""A click in the browser opens the evidence that real robots used, not their current beliefs."""

from __future__ import annotations

from typing import Any

import pytest
from rclpy.qos import qos_profile_sensor_data
from swarm_testing.browser import PHONE, assert_accessible, console_page, keep_screenshot
from swarm_testing.dashboard import EVIL, Served
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe
from vision_msgs.msg import Detection3D, Detection3DArray, ObjectHypothesisWithPose

LABELS = ['cat', EVIL, 'fox']
PARAMETERS = {
    'objects': True,
    'subjects': ['animal', 'sound', 'track'],
    'subject.animal.labels': LABELS,
    'subject.animal.quorum': 'all',
    'subject.animal.deadline': 600.0,
    'subject.sound.labels': LABELS,
    'subject.sound.level': 'agreed',
    'subject.sound.quorum': 'all',
    'subject.sound.correlation': 0.0,
    'subject.sound.revise': 'never',
    'subject.sound.deadline': 600.0,
    'subject.sound.evidence_age_max': 3600.0,
    'subject.track.labels': LABELS,
    'subject.track.level': 'fused',
    'subject.track.correlation': 0.0,
    'subject.track.deadline': 600.0,
    'subject.track.evidence_age_max': 3600.0,
}
BELIEFS = {'robot_1': ('cat', 0.9), 'robot_2': ('cat', 0.8), 'robot_3': (EVIL, 0.6)}
SAID = [f'{EVIL} 60 %', 'cat 90 %', 'cat 80 %']
# The position along x, and the scores.
DETECTED = {
    'robot_1': (3.0, {'cup': 0.9}),
    'robot_2': (3.05, {'cup': 0.8}),
    'robot_3': (2.95, {EVIL: 0.55, 'cup': 0.35}),
}


def detections(probe: SwarmProbe, x: float, scores: dict[str, float]) -> Detection3DArray:
    results = []
    for label, score in scores.items():
        results.append(ObjectHypothesisWithPose())
        results[-1].hypothesis.class_id, results[-1].hypothesis.score = label, score
        results[-1].pose.pose.position.x = x
    message = Detection3DArray(detections=[Detection3D(results=results)])
    message.header.frame_id, message.header.stamp = 'map', probe.node.get_clock().now().to_msg()
    return message


def texts(page: Any, selector: str) -> list[str]:
    return [' '.join(each.split()) for each in page.locator(selector).all_inner_texts()]


@pytest.mark.soak
def test_opening_a_decision_shows_its_original_evidence(processes):
    swarm = RobotProcesses(processes, 3, PARAMETERS)
    swarm.start_all()
    served = Served(processes, None)
    with SwarmProbe(swarm.names) as probe, console_page(served.url, 'decisions') as page:
        probe.wait_until_ready()
        cameras = {
            robot: probe.publisher(
                Detection3DArray, f'/{robot}/detections_3d', qos_profile_sensor_data
            )
            for robot in swarm.names
        }

        def sense(beliefs: dict[str, tuple[str, float]]) -> None:
            for robot, (label, probability) in beliefs.items():
                # robot_3 has no belief about the track.
                for subject in PARAMETERS['subjects'][: 2 if robot == 'robot_3' else 3]:
                    probe.believe(robot, label, subject, probability, LABELS)
                cameras[robot].publish(detections(probe, *DETECTED[robot]))
            probe.turn(0.1)

        def answers(beliefs: dict[str, tuple[str, float]]) -> list[str]:
            sense(beliefs)
            # The evidence of a final decision ages, and it is then only the last known one.
            shown = texts(page, '.evidence-answers td[data-heading=Answer]')
            return [each.removeprefix('Last known: ') for each in shown]

        def open_sheet(row: str, quality: str) -> str:
            page.keyboard.press('Escape')
            page.wait_for_selector('.evidence-sheet', state='detached')
            # A click is lost if an alarm moves the list while the button is down.
            page.locator(row).last.locator('a').first.press('Enter')
            page.wait_for_selector('.evidence-sheet')
            page.wait_for_selector(f'.evidence-quality b:text-is("{quality}")')
            return ' '.join(page.inner_text('.evidence-sheet').split())

        probe.wait_for(lambda: answers(BELIEFS) == ['cat', 'cat', 'cat'])
        changed = dict.fromkeys(swarm.names, ('fox', 0.99))
        probe.wait_for(lambda: answers(changed) == ['cat', 'cat', 'fox'])
        page.press('.evidence-answers tr[data-key=animal] a:text("beliefs")', 'Enter')
        probe.wait_for(
            lambda: answers(changed) and texts(page, '.evidence-said') == 3 * ['fox 99 %']
        )

        animal = '.evidence-decisions tr:has-text("animal")'
        sheet = open_sheet(animal, 'Exact evidence.')
        assert texts(page, '.evidence-said') == SAID
        assert texts(page, '.evidence-dissents a') == ['robot_3']
        assert texts(page, '.evidence-sentence') == [
            'The swarm decided on “cat” for animal, 97.3 % sure: 2 of 3 robots favoured it, and '
            f'robot_3 favoured “{EVIL}”.'
        ]
        assert 'Confidence 80 % 97.3 % met Quorum 3 robots 3 robots met Deadline 600 s' in sheet
        assert_accessible(page)
        keep_screenshot(page, 'evidence_decision')

        open_sheet('.evidence-answers tr[data-key=sound]', 'Exact evidence.')
        assert texts(page, '.evidence-said') == SAID

        sheet = open_sheet(
            '.evidence-decisions tr:has-text("track"):has-text("cat")', 'Exact evidence.'
        )
        assert texts(page, '.evidence-said') == SAID[1:]
        assert 'No evidence from robot_3 was counted.' in sheet

        probe.proposed(probe.propose('robot_1', EVIL, EVIL))
        page.fill('.evidence-search', 'ONERROR')
        probe.wait_for(lambda: texts(page, '.evidence-decisions b') == [EVIL])
        sheet = open_sheet('.evidence-decisions tbody tr', 'No beliefs were recorded.')
        assert f'“{EVIL}” was proposed for {EVIL} through robot_1' in sheet
        page.fill('.evidence-search', '')

        cup = '.evidence-objects tr:has-text("robot_1, robot_2 and robot_3")'
        probe.wait_for(lambda: answers(changed) and page.locator(cup).count())
        open_sheet(cup, 'Exact evidence.')
        assert [each.rsplit(' ', 2)[0] for each in texts(page, '.evidence-said')] == [
            EVIL,
            'cup',
            'cup',
        ]
        places = [each.split(',')[0] for each in texts(page, '.evidence-more')]
        assert places == ['at (2.95', 'at (3.00', 'at (3.05']
        assert texts(page, '.evidence-dissents a') == ['robot_3']
        page.set_viewport_size(PHONE)
        assert page.evaluate('document.documentElement.scrollWidth') <= PHONE['width']
        keep_screenshot(page, 'evidence_object')
