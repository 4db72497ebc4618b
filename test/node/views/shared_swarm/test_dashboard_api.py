"""The dashboard of a real swarm, over HTTP."""

from __future__ import annotations

import stat

from swarm_testing.dashboard import Served, collections
from swarm_testing.http_api import Api, problem
from swarm_testing.polling import wait_until


def test_dashboard_views_show_an_http_proposal_and_a_leader_change(
    swarm, probe, processes, tmp_path
):
    # The topic `decision` keeps 100 messages, and so no longer has this one.
    probe.proposed(probe.propose('robot_1', 'steady', 'yes'))
    for number in range(110):
        probe.proposed(probe.propose('robot_1', 'busy', str(number)))
    served = Served(processes, tmp_path / 'token', patient=True)
    assert stat.S_IMODE((tmp_path / 'token').stat().st_mode) == 0o600

    def shown(name):
        return list(collections(served.url, 'changes/consensus').get(name, {}).values())

    # The dashboard calls the leader only if it receives from it directly.
    wait_until(lambda: [row['heard'] for row in shown('robots')] == [True] * len(swarm.names))
    wait_until(lambda: 'steady' in [each['subject'] for each in shown('subjects')])
    (before,) = wait_until(
        lambda: [
            x['leader'] for x in shown('summary') if x['leader'] and x['parts'] == [swarm.names]
        ]
    )
    with Api(served.url) as anonymous, Api(served.url, served.token) as api:
        fields = {'choice': 'night', 'expected_revision': 0}
        assert problem(anonymous.post('decisions/shift', json=fields)) == '401 unauthorized'
        answer = api.change('decisions/shift', **fields)
        assert (answer['status'], answer['proposer']) == ('DECIDED', before)
        (line,) = wait_until(
            lambda: [
                x for x in shown('decisions')[-1:] if x['subject'] == 'shift' and x['known_by'][2:]
            ]
        )
        assert (line['choice'], line['index']) == ('night', answer['index'])
        assert problem(api.post('decisions/shift', json=fields)) == '409 wrong-state'

        leader = api.change('leader')['leader']
        assert leader not in ('', before)
        wait_until(lambda: shown('summary')[0]['leader'] == leader)

        assert problem(anonymous.post('fleet/stop')) == '401 unauthorized'
        stopped = api.change('fleet/stop?person=true')
        # The robots have no gates, so it is unknown whether they are at rest.
        assert not stopped['at_rest'] and stopped['motion'] == dict.fromkeys(swarm.names, 'UNKNOWN')
        assert not api.post('fleet/stop/release', json={'stops': stopped['stops']}).is_success
        api.change('fleet/stop/release', stops=stopped['stops'], all=True)
    assert probe.proposed(probe.propose('robot_1', 'shift', 'day')).revision == 2
    # The dashboard has only listed the answers, and does not follow their repeats.
    topics = [f'/{robot}/answers' for robot in swarm.names]
    probe.wait_for(lambda: not any(map(probe.node.count_subscribers, topics)))
    assert served.process.interrupt() == 0
