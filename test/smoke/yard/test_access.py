"""Access: an operator admits and revokes keys while the robots run, and a role limits each key."""

from __future__ import annotations

from contextlib import closing

import pytest
from swarm_testing.bare_station import BareStation, CallFailedError
from swarm_testing.keyed_swarm import OPERATOR, holder, stranger_keys, swarm_keys
from swarm_testing.patience import WAIT_S
from swarm_testing.smoke_swarms import run_command

from swarm_consensus.client import Status
from swarm_consensus.core.settings.swarm_file import load_swarm


@pytest.mark.usefixtures('station')
def test_a_new_key_has_the_rights_of_its_role_and_is_revoked(swarm, swarm_file, monkeypatch):
    monkeypatch.setattr('swarm_consensus.features.admin.access.cli.running.CONFIRM_S', WAIT_S)
    keys = f'swarm keys {swarm_file} --as {OPERATOR}'
    admitted = run_command(f'{keys} --admit ada {holder("ada").key.hex()} --role observer')
    assert 'change 1 holds on: robot_1, robot_2\n' in admitted

    own_keys = stranger_keys('ada', like=swarm_keys(swarm.names)[OPERATOR])
    with closing(BareStation(load_swarm(swarm_file), 'ada', own_keys)) as ada:
        ada.wait_for_robot()
        assert ada.ask('read', subject='mode', timeout=WAIT_S).status == Status.DECIDED
        with pytest.raises(CallFailedError, match='lacks the right `propose:mode`'):
            ada.ask('propose', subject='mode', choice='a')

    assert 'change 2 holds on: robot_1, robot_2\n' in run_command(f'{keys} --revoke ada')
    for robot in swarm.names:
        swarm[robot].wait_for_output('key change 2: olga revoked')
