"""A restore or a recovery may lose a pickup, which must then not be repeated."""

from __future__ import annotations

from contextlib import closing

import pytest
from swarm_testing.archives import backed_up, boot_from, write_swarm_file
from swarm_testing.carriers import Carriers
from swarm_testing.commands import swarm as command

from swarm_consensus.features.fleet.tasks.protocol.itinerary import LoadResolution, ResolveTransport
from swarm_consensus.features.fleet.tasks.runtime.feature import TaskFeature
from swarm_consensus.operations.recovery.plan import plan_recovery
from swarm_consensus.operations.recovery.rewriting import recover


def restored(site, directory, miss):
    archive = backed_up(site.swarm, directory)
    miss()
    file = write_swarm_file(directory, site.swarm.robots)
    assert command('restore', str(archive), '--swarm-file', str(file))[0] == 0
    boot_from(site.swarm, directory)


def recovered(site, directory, miss):
    site.power_off('r3')
    miss()
    site.power_off('r1')
    site.power_off('r2')
    with closing(site.world.disk('r3').open()) as storage:
        stored, robots = storage.load(), site.swarm.robots
        recover(storage, stored, plan_recovery('r3', stored, (), allowed=robots, now_ms=2 * 10**12))
    site.world.start('r3')


@pytest.mark.parametrize('renew', [restored, recovered])
def test_transports_wait_for_a_person(tmp_path, renew):
    site = Carriers()
    r1, r2, r3 = site.workers.values()
    r1.frozen, r2.paused, r3.paused = 'dropoff', True, True
    site.add('loaded')
    site.work(4)
    site.add('moved')
    site.add('untouched', opens_ms=12_000)
    roster = site.state.roster.rows.keys()

    def miss():
        r2.paused = False
        site.work(7)
        assert site.loads.at == {'loaded': 'r1', 'moved': 'shelf', 'untouched': 'inbound'}

    renew(site, tmp_path, miss)
    site.workers['r1'].frozen = 'dropoff'
    site.work(16)
    book = site.state.tasks
    assert site.loads.at == {'loaded': 'r1', 'moved': 'shelf', 'untouched': 'inbound'}
    assert [each.holders for each in book.live.values()] == [()] * 3
    assert book.loads == {'r1': 'loaded'}
    assert site.state.roster.rows.keys() == roster
    found = site.world.runtime('r3').feature(TaskFeature).findings(site.world.now_ns)
    (text,) = [each.text for each in found if each.code == 'load-waiting']
    assert 'restore or a recovery; it was last on r1 (and other tasks)' in text
    assert 'no robot has' in site.ask(ResolveTransport('moved', LoadResolution.ON_ROBOT)).reason
    r1.frozen = ''
    for name, said in (('loaded', 'ON_ROBOT'), ('moved', 'DELIVERED'), ('untouched', 'AT_PICKUP')):
        assert site.ask(ResolveTransport(name, LoadResolution[said])).reason == ''
    site.work(7)
    # The recovered swarm lacks r1, which still has its load.
    assert list(site.state.tasks.live) == ['loaded'] * (renew is recovered)
    assert site.loads.at['untouched'] == 'shelf'
