"""The verdicts for robots on one machine; test/node/operations/doctor has their scenarios."""

from __future__ import annotations

from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.ros.processes.middleware import PEER_PARTICIPANTS
from swarm_testing.doctor import DoctorOutput
from swarm_testing.doctor_verdict import only, require, verdict


def _healthy(output: DoctorOutput, robots: int) -> None:
    gaps = [line for line in output.unexamined if line.startswith(('the clock', 'the sensors'))]
    require(len(output.heard) == robots and not output.findings and not gaps, output)


# -- the swarm -------------------------------------------------------------------------------------


@verdict()
def three_healthy_robots(output: DoctorOutput) -> None:
    _healthy(output, 3)


@verdict('simulated_time', 'classification', 'detection', 'metrics_port_freed')
def one_healthy_robot(output: DoctorOutput) -> None:
    _healthy(output, 1)


@verdict()
def one_voter_lost(output: DoctorOutput) -> None:
    found = only(output, 'robot-absent', lambda x: 'the loss of one more voter' in x.text)
    assert found.robots == ('robot_3',)
    assert found.severity is Severity.WARNING


@verdict()
def two_voters_lost(output: DoctorOutput) -> None:
    found = only(output, 'robot-absent', lambda x: 'as a result, no quorum' in x.text)
    assert found.robots == ('robot_2', 'robot_3')
    assert found.severity is Severity.ERROR


@verdict()
def lagging_robot(output: DoctorOutput) -> None:
    assert only(output, 'no-progress').robots == ('robot_3',)


@verdict()
def two_voters_of_three_robots(output: DoctorOutput) -> None:
    assert 'two voters' in only(output, 'no-spare-voter').text


@verdict()
def beliefs_over_budget(output: DoctorOutput) -> None:
    assert 'bytes_per_second is too low: belief' in only(output, 'budget-exceeded').text


@verdict()
def failing_task_scoring(output: DoctorOutput) -> None:
    found = only(output, 'task-problem')
    assert found.robots == ('robot_1',)
    assert 'bids for nothing' in found.text


@verdict()
def expired_task(output: DoctorOutput) -> None:
    assert "'first' expired" in only(output, 'tasks-failed').text


@verdict()
def acknowledged_task(output: DoctorOutput) -> None:
    require(len(output.heard) == 2 and not output.findings, output)


# -- the log ---------------------------------------------------------------------------------------


@verdict()
def no_election(output: DoctorOutput) -> None:
    found = only(
        output, 'no-quorum', lambda x: len(x.robots) == 2 and '2 of 2 robots heard' in x.text
    )
    assert found.severity is Severity.ERROR
    assert 'election_ticks' in found.fix


@verdict()
def lost_log(output: DoctorOutput) -> None:
    found = only(output, 'log-lost')
    assert found.robots == ('robot_1',)
    assert found.severity is Severity.ERROR
    assert 'as a result, no quorum' in found.text
    assert 'swarm recover' in found.fix


@verdict()
def two_leaders(output: DoctorOutput) -> None:
    assert 'robot_1, robot_2' in only(output, 'several-leaders').text


@verdict()
def two_logs(output: DoctorOutput) -> None:
    assert 'robot_1 against robot_2' in only(output, 'logs-differ').text


@verdict()
def older_copy_of_disk(output: DoctorOutput) -> None:
    only(output, 'logs-differ', lambda x: 'swarm recover' in x.fix)


# -- members, keys and recovery --------------------------------------------------------------------


@verdict()
def robot_missing_from_file(output: DoctorOutput) -> None:
    text = 'robot_2 is not in the swarm.yaml of robot_1'
    only(output, 'members-differ', lambda x: text in x.text)


@verdict()
def robot_missing_from_log(output: DoctorOutput) -> None:
    only(output, 'members-differ', lambda x: '--add robot_2' in x.text)


@verdict()
def file_with_extra_robots(output: DoctorOutput) -> None:
    only(output, 'members-differ', lambda x: 'the settings of robot_2 differ' in x.text)


@verdict()
def revoked_key(output: DoctorOutput) -> None:
    found = only(output, 'key-problem', lambda x: 'as a result, no quorum' in x.text)
    assert found.robots == ('robot_2',)
    assert 'revoked' in found.text


@verdict()
def byzantine_robot(output: DoctorOutput) -> None:
    assert only(output, 'robot-lied').text.endswith('robot_4')


@verdict()
def fenced_voter(output: DoctorOutput) -> None:
    found = only(output, 'fenced')
    assert found.robots == ('robot_2',)
    assert '--join' in found.fix


@verdict()
def voter_of_other_generation(output: DoctorOutput) -> None:
    assert only(output, 'other-generation').robots == ('robot_2',)


@verdict()
def unconfirmed_recovery(output: DoctorOutput) -> None:
    assert only(output, 'recovery-unconfirmed').robots == ('robot_2', 'robot_3', 'robot_4')


# -- settings, models and versions -----------------------------------------------------------------


@verdict()
def differing_settings(output: DoctorOutput) -> None:
    found = only(output, 'settings-differ')
    assert 'confidence' in found.text
    assert 'robot_3' in f'{found.robots} {found.text}'


@verdict()
def differing_task_settings(output: DoctorOutput) -> None:
    assert 'tasks_discount' in only(output, 'settings-differ').text


@verdict()
def differing_models(output: DoctorOutput) -> None:
    only(output, 'models-differ')


@verdict()
def differing_versions(output: DoctorOutput) -> None:
    assert 'the version of robot_2 (0.0.1' in only(output, 'versions-differ').text


# -- the file --------------------------------------------------------------------------------------


@verdict()
def fleet_too_large(output: DoctorOutput) -> None:
    only(output, 'fleet-too-large')


@verdict()
def setting_without_effect(output: DoctorOutput) -> None:
    assert 'metrics.address has no effect' in only(output, 'setting-doubtful').text


@verdict()
def open_swarm(output: DoctorOutput) -> None:
    assert 'swarm keys swarm.yaml' in only(output, 'swarm-open').fix


@verdict()
def shell_with_other_middleware(output: DoctorOutput) -> None:
    assert '=rmw_fastrtps_cpp' in only(output, 'other-middleware').fix
    assert output.heard == ('robot_1',)


@verdict()
def rmw_zenoh_router(output: DoctorOutput) -> None:
    assert '7447' in only(output, 'zenoh-router').text
    assert output.heard == ('robot_1',)


@verdict()
def cyclone_without_loopback(output: DoctorOutput) -> None:
    assert 'export CYCLONEDDS_URI=' in only(output, 'cyclone-loopback').fix


@verdict()
def too_many_nodes(output: DoctorOutput) -> None:
    last = f'robot_{PEER_PARTICIPANTS + 1}'
    found = only(output, 'too-many-nodes', lambda x: last in x.robots)
    assert 'robot_1' not in found.robots
    assert 'discovery: subnet' in found.text


# -- links, names and stations ---------------------------------------------------------------------


@verdict()
def link_down(output: DoctorOutput) -> None:
    found = only(output, 'link-problem', lambda x: 'no quorum' in x.text)
    assert found.robots == ('robot_2',)
    assert 'the DDS link is down' in found.text


@verdict()
def expired_certificate(output: DoctorOutput) -> None:
    found = only(output, 'certificate-date')
    assert found.robots == ('robot_2',)
    assert 'robot_2.pem is valid from 2000' in found.text


@verdict()
def name_in_two_swarms(output: DoctorOutput) -> None:
    found = only(output, 'name-conflict')
    assert found.robots == ('robot_1',)
    assert found.severity is Severity.ERROR
    assert found.text.startswith("robot 'robot_1' of swarm 'ward'")
    assert "'yard'" in found.text


@verdict()
def sender_over_limit(output: DoctorOutput) -> None:
    found = only(output, 'sender-limited')
    assert found.robots == ('robot_1',)
    assert found.text.startswith('robot_2 sends more')


@verdict('with_file', 'without_file')
def live_peer_without_station(output: DoctorOutput) -> None:
    _healthy(output, 1)
    assert any('of robot_2: alive, but only a station' in line for line in output.unexamined)


@verdict()
def dead_peer_without_station(output: DoctorOutput) -> None:
    assert only(output, 'robot-absent').robots == ('robot_2',)


@verdict()
def no_station_and_no_robot(output: DoctorOutput) -> None:
    assert output.codes == ['robot-absent']
    assert 'unknown whether robots run' in output.findings[0].text


@verdict()
def refused_key(output: DoctorOutput) -> None:
    require(output.codes == ['key-refused', 'robot-absent'], output)
    refused, absent = sorted(output.findings, key=lambda each: each.code)
    assert refused.robots == ('robot_1',)
    assert absent.robots == ('robot_2',)
    assert 'the key of "bob" is not admitted' in refused.text
    assert '--admit' in refused.fix


@verdict()
def unlisted_robot(output: DoctorOutput) -> None:
    assert only(output, 'robot-unlisted').robots == ('robot_3',)
    assert output.heard == ('robot_1', 'robot_2')
    assert any('robot_3: the station does not list' in line for line in output.unexamined)


@verdict()
def dead_unlisted_robot(output: DoctorOutput) -> None:
    # Until the doctor's station has started, all robots are absent.
    require(output.heard == ('robot_1', 'robot_2'), output)
    assert only(output, 'robot-absent').robots == ('robot_3',)


# -- machines --------------------------------------------------------------------------------------


@verdict('shared', 'private', 'zenoh')
def clock_skew(output: DoctorOutput) -> None:
    found = only(output, 'clocks-apart')
    assert found.robots == ('robot_2',)
    assert 's ahead of the others' in found.text


@verdict()
def stopped_simulated_time(output: DoctorOutput) -> None:
    assert 'use_sim_time' in only(output, 'robot-absent').fix


@verdict('typical_write', 'reported_by_robot')
def slow_disk(output: DoctorOutput) -> None:
    assert only(output, 'disk-slow').robots == ('robot_1',)


@verdict()
def nearly_full_disk(output: DoctorOutput) -> None:
    found = only(output, 'disk-full')
    assert found.robots == ('robot_3',)
    assert found.severity is Severity.WARNING


@verdict()
def full_disk(output: DoctorOutput) -> None:
    assert only(output, 'disk-full').severity is Severity.ERROR


@verdict()
def storage_on_tmpfs(output: DoctorOutput) -> None:
    assert 'tmpfs' in only(output, 'disk-temporary').text


@verdict()
def small_send_buffer(output: DoctorOutput) -> None:
    found = only(output, 'send-buffer-small')
    assert found.robots == ('robot_2',)
    assert 'sysctl -w net.core.wmem_max=' in found.fix


@verdict()
def small_receive_buffer(output: DoctorOutput) -> None:
    found = only(output, 'receive-buffer-small')
    assert found.robots == ('robot_2',)
    assert 'sysctl -w net.core.rmem_max=' in found.fix


@verdict()
def metrics_port_in_use(output: DoctorOutput) -> None:
    found = only(output, 'no-metrics')
    assert found.robots == ('robot_1',)
    assert '127.0.0.1:' in found.text


# -- sensors and nodes -----------------------------------------------------------------------------


def _camera_fault(output: DoctorOutput, code: str, *words: str) -> None:
    def has_words(finding: Finding) -> bool:
        return all(each in finding.text for each in words)

    found = only(output, code, has_words)
    assert found.robots == ('robot_1',)
    assert found.text.startswith('/robot_1/camera/image: ')


@verdict()
def camera_on_other_topic(output: DoctorOutput) -> None:
    _camera_fault(output, 'topic-no-publisher', 'are /robot_1/camera/image_raw')


@verdict()
def camera_of_other_type(output: DoctorOutput) -> None:
    _camera_fault(output, 'topic-type', 'as sensor_msgs/msg/CompressedImage')


@verdict()
def camera_with_other_qos(output: DoctorOutput) -> None:
    _camera_fault(output, 'topic-qos', 'Best effort publisher', '/robot_1/probe')


@verdict()
def silent_camera(output: DoctorOutput) -> None:
    _camera_fault(output, 'topic-silent', 'has a publisher')


@verdict()
def missing_camera_behind_station(output: DoctorOutput) -> None:
    only(output, 'topic-no-publisher')


@verdict()
def camera_with_lagging_clock(output: DoctorOutput) -> None:
    assert only(output, 'beliefs-unused', lambda x: 'stamps' in x.text).robots == ('robot_1',)


@verdict('classification', 'detection')
def exited_inference_node(output: DoctorOutput) -> None:
    assert 'inference_node' in only(output, 'node-silent').text


@verdict()
def undecodable_images(output: DoctorOutput) -> None:
    found = only(output, 'detector-failed')
    assert found.robots == ('robot_1',)
    assert 'unheard_of' in found.text


@verdict()
def missing_transform(output: DoctorOutput) -> None:
    found = only(output, 'transform-missing')
    assert 'camera_lnk' in found.text
    assert 'the nearest frames are camera_link' in found.text


@verdict()
def warning_of_driver(output: DoctorOutput) -> None:
    found = only(output, 'node-problem')
    assert found.robots == ('robot_1',)
    assert found.text == 'lidar: motor: too hot'
