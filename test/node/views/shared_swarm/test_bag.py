"""`swarm record` on a real swarm, read back with the Python library mcap."""

from __future__ import annotations

from collections import defaultdict
import io
import sys
from typing import Any

from mcap.reader import make_reader
from mcap_ros2.decoder import DecoderFactory
from swarm_testing.swarm_probe import LATCHED, SwarmProbe
from visualization_msgs.msg import MarkerArray


def read(path: Any) -> dict[str, list[Any]]:
    """Return the decoded messages of a finished file, by topic."""
    found = defaultdict(list)
    with open(path, 'rb') as file:
        reader = make_reader(file, decoder_factories=[DecoderFactory()])
        summary = reader.get_summary()
        assert summary is not None and summary.statistics is not None
        for _, channel, _, message in reader.iter_decoded_messages():
            found[channel.topic].append(message)
    assert sum(map(len, found.values())) == summary.statistics.message_count
    return found


def topics_in(path: Any, text: bytes = b'') -> set[str]:
    """Return the topics with a message that contains `text`, in a file that may still grow."""
    messages = make_reader(io.BytesIO(path.read_bytes())).iter_messages()
    return {channel.topic for _, channel, message in messages if text in message.data}


def robots_in(array: Any) -> int:
    """Return the number of robots in a marker array."""
    return sum(marker.ns == 'robots' for marker in array.markers)


def test_recording_contains_decisions_beliefs_statuses_and_frames(swarm, processes, tmp_path):
    path = tmp_path / 'run.mcap'
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'record', '-o', str(path)]
    processes.start([sys.executable, '-m', 'swarm_consensus.views.live.view_node'], 'view_node')
    with SwarmProbe(swarm.names) as probe:
        probe.wait_until_ready()
        # The topic is latched, so the recording also has the decisions of earlier tests.
        earlier = {each.subject for each in probe.log('robot_1')}
        drawn = probe.collect(MarkerArray, '/swarm_markers', LATCHED)
        recorder = processes.start(command, 'record')
        recorder.wait_for_output('recording into')

        def decided() -> bool:
            # The subscribers are the robot, view_node and the recorder; the first belief may be
            # lost.
            for robot in swarm.names:
                probe.keep_believing(robot, 'dog', listeners=3, repeats=1, probability=0.8)
            return all(probe.published(robot, 'animal') for robot in swarm.names)

        probe.wait_for(decided)

        def is_recorded(topic: str, text: bytes = b'') -> bool:
            # The unfinished file is readable, as it must be after a kill or power loss.
            probe.turn(0.2)
            return {topic.format(robot) for robot in swarm.names} <= topics_in(path, text)

        def beliefs_recorded() -> bool:
            for robot in swarm.names:
                probe.believe(robot, 'dog', probability=0.8)
            return is_recorded('/{}/belief')

        # The recorder may have discovered the publishers later than the robots did.
        probe.wait_for(lambda: path.stat().st_size)
        probe.wait_for(beliefs_recorded)
        probe.wait_for(lambda: is_recorded('/swarm/frames/control/to/{}'))
        probe.proposed(probe.propose('robot_2', 'goal', 'dock'))
        probe.wait_for_decision('goal')
        leader = probe.leader()
        # Wait for the last marker update, and then for one more round of statuses.
        probe.wait_for(lambda: drawn and robots_in(drawn[-1]) == 3)
        probe.forget(swarm.names)
        probe.wait_for(lambda: len(probe.statuses) == 3)
        probe.wait_for(lambda: is_recorded('/{}/decision', b'dock'))
        probe.wait_for(lambda: is_recorded('/{}/swarm_status'))
        probe.wait_for(lambda: is_recorded('/swarm_markers', b'3 of 3 robots heard'))
    assert recorder.interrupt() == 0
    assert 'messages on' in recorder.output
    found = read(path)
    with open(path, 'rb') as file:
        notes = {x.topic: x.metadata for x in make_reader(file).get_summary().channels.values()}
    assert 'transient_local' in notes['/robot_1/decision']['offered_qos_profiles']
    for robot in swarm.names:
        # If the peers' beliefs arrive late, the first message reports that nothing is decided yet.
        decisions = [
            (each.subject, each.choice)
            for each in found[f'/{robot}/decision']
            if each.choice and each.subject not in earlier
        ]
        assert decisions == [('animal', 'dog'), ('goal', 'dock')]
        assert found[f'/{robot}/swarm_status'][-1].leader == leader
        assert found[f'/{robot}/belief'][0].labels == ['cat', 'dog', 'fox']
    frames = [each for name in swarm.names for each in found[f'/swarm/frames/control/to/{name}']]
    assert {frame.sender for frame in frames} == set(swarm.names)
    words = [each.data for each in found['/swarm/frames/decoded']]
    assert len(words) == sum(len(found[topic]) for topic in found if topic.startswith(
        ('/swarm/frames/control', '/swarm/frames/belief', '/swarm/frames/bulk')
    ))  # fmt: skip
    assert any("goal='dock' by robot_2" in text for text in words)
    assert 3 in map(robots_in, found['/swarm_markers'])
    again = processes.start(command, 'again')
    assert again.wait() == 1 and 'File exists' in again.output
