"""Durability when robots are killed with -9, one at a time or all together."""

from __future__ import annotations

from pathlib import Path

from swarm_testing.log_checks import check_logs
from swarm_testing.proposal_load import ProposalLoad
from swarm_testing.robot_processes import SWARM, RobotProcesses
from swarm_testing.swarm_probe import DECIDED, SwarmProbe


def test_log_survives_killing_all_robots_at_once(swarm, probe):
    load = ProposalLoad(probe, swarm.names)
    load.run_for(50)
    before = {robot: probe.statuses[robot].incarnation for robot in swarm.names}
    swarm.kill(swarm.names)
    known = dict(load.acknowledged)
    probe.forget(swarm.names)
    swarm.start_all()
    probe.wait_until_ready()
    # Read before any new proposal: acknowledged entries must be visible without one.
    for robot in swarm.names:
        log = {(d.subject, d.choice): d.index for d in probe.log(robot)}
        assert {key: log.get(key) for key in known} == known
    assert all(probe.statuses[robot].incarnation > before[robot] for robot in swarm.names)
    # Unanswered proposals are retried and get a response.
    load.finish()
    load.run_for(10)
    load.finish()
    check_logs(probe, load)


def test_lagging_robot_catches_up_after_restart(swarm, probe):
    victim = next(robot for robot in swarm.names if robot != probe.leader())
    others = [robot for robot in swarm.names if robot != victim]
    swarm.kill([victim])
    load = ProposalLoad(probe, others)
    load.run_for(100)
    load.finish()
    # These values exceed one frame.
    for number in range(5):
        future = probe.propose(others[0], f'map/{number}', 'tile', value=bytes([number]) * 30_000)
        assert probe.proposed(future).status == DECIDED
    probe.forget([victim])
    probe.decisions[victim].clear()
    swarm.start(victim)
    probe.wait_until_ready()
    check_logs(probe, load)
    # The restarted robot publishes the decisions that it missed.
    for number in range(5):
        decision = probe.wait_for_decision(f'map/{number}', [victim])[victim]
        assert bytes(decision.value) == bytes([number]) * 30_000


def test_second_process_cannot_use_the_same_storage_directory(processes):
    swarm = RobotProcesses(processes, 1)
    first = swarm.start('robot_1')
    swarm.wait_for_quorum()
    second = swarm.start('robot_1')
    assert second.wait() == 1
    assert f"process {first.pid} (robot 'robot_1') uses this directory" in second.output
    assert 'stop it first, or give each robot its own name or directory' in second.output
    assert 'Traceback' not in second.output
    assert first.alive
    with SwarmProbe(swarm.names) as probe:
        probe.wait_until_ready()
        assert probe.proposed(probe.propose('robot_1', 'goal', 'go')).status == DECIDED


def damage_entry(folder: Path, text: bytes) -> None:
    """Corrupt one byte of every on-disk copy of the log entry that contains `text`."""
    places = 0
    for file in folder.glob('log.sqlite*'):
        data = bytearray(file.read_bytes())
        at = data.find(text)
        while at >= 0:
            data[at] ^= 1
            places += 1
            at = data.find(text)
        file.write_bytes(data)
    assert places, f'{text!r} is not in {folder}'


def test_corrupt_log_prevents_startup_if_configured_and_is_otherwise_discarded(
    swarm, probe, tmp_path
):
    assert probe.proposed(probe.propose('robot_1', 'goal', 'gate number seven')).status == DECIDED
    probe.wait_for_decision('goal')
    before = probe.statuses['robot_2'].incarnation
    assert swarm['robot_2'].interrupt() == 0
    folder = tmp_path / 'state' / 'swarm_consensus' / SWARM / 'robot_2'
    damage_entry(folder, b'gate number seven')
    again = swarm.start('robot_2', {'storage_on_damage': 'refuse'})
    assert again.wait() == 2
    assert str(folder / 'log.sqlite') in again.output
    assert 'damaged at' in again.output
    assert 'this robot must not vote with it' in again.output
    assert 'Traceback' not in again.output
    others = ['robot_1', 'robot_3']
    probe.wait_until_ready(others)
    assert probe.proposed(probe.propose('robot_3', 'goal', 'gate number eight')).status == DECIDED

    probe.forget(['robot_2'])
    again = swarm.start('robot_2')
    probe.wait_for(lambda: 'robot_2' in probe.statuses)
    probe.wait_for_equal_logs()
    assert again.alive
    assert probe.statuses['robot_2'].incarnation > before
    (aside,) = folder.glob('damaged-*')
    assert (aside / 'log.sqlite').is_file()
    for said in (str(folder / 'log.sqlite'), 'damaged at log entry', str(aside), 'does not vote'):
        assert said in again.output
