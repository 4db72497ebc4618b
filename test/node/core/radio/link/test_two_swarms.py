"""No request is handled by the wrong swarm when two on one network share robot names."""

from __future__ import annotations

import time

from diagnostic_msgs.msg import DiagnosticStatus
from swarm_testing.robot_processes import SWARM, RobotProcesses
from swarm_testing.swarm_probe import DECIDED, SwarmProbe

from swarm_consensus import srv

OTHER = {'swarm': 'other_team'}


def ask_all(probe, robot):
    """Call every service of a robot, and return each reason for refusal."""
    reasons = {}
    for name, (kind, *_) in probe.node.get_service_names_and_types():
        if name.startswith(f'/{robot}/') and kind.startswith('swarm_consensus/srv'):
            service = getattr(srv, kind.rpartition('/')[2])
            answer = probe.call(service, name, service.Request(), again=True)
            reasons[name] = getattr(answer, 'reason', '') or answer.decision.reason
    return reasons


def test_robots_with_a_duplicate_name_refuse_requests_until_one_exits(processes, figure):
    ours = RobotProcesses(processes, 1)
    ours.start_all()
    with SwarmProbe(ours.names) as probe:
        probe.wait_until_ready()
        assert probe.proposed(probe.propose('robot_1', 'goal', 'before')).status == DECIDED
        theirs = RobotProcesses(processes, 1, OTHER)
        theirs.start_all()
        began = time.monotonic()
        probe.wait_for(lambda: 'other_team' in ours['robot_1'].output)
        figure(f'noticed {time.monotonic() - began:.2f} s after the other process was started')
        probe.wait_for(lambda: SWARM in theirs['robot_1'].output)

        reasons = ask_all(probe, 'robot_1')
        assert len(reasons) >= 15
        for name, reason in reasons.items():
            assert SWARM in reason and 'other_team' in reason, name
        goal = probe.decide('robot_1', 'animal')
        probe.wait_for(lambda: goal.done)
        assert 'other_team' in goal.decision.reason
        probe.wait_for(lambda: probe.diagnostics['robot_1'].level == DiagnosticStatus.ERROR)
        assert 'other_team' in probe.diagnostics['robot_1'].message
        # Beliefs are ignored too, because they may come from the other robot's nodes.
        probe.believe('robot_1', 'cat')
        probe.turn(1.0)
        assert not [d for d in probe.decisions['robot_1'] if d.subject == 'animal']

        assert theirs['robot_1'].interrupt() == 0
        probe.wait_for(lambda: 'conflict is resolved' in ours['robot_1'].output)
        assert probe.proposed(probe.propose('robot_1', 'goal', 'after')).status == DECIDED
        probe.keep_believing('robot_1', 'cat')
        probe.wait_for_decision('animal')
