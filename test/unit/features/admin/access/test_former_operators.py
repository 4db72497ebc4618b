"""`swarm keys` and simulated robots, when swarm.yaml no longer lists the signers of changes."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest
from swarm_testing.key_changes import (
    SWARM,
    admit,
    await_change,
    key_change,
    key_report,
    keyring_of,
    start_with_keys,
    submit_change,
)
from swarm_testing.keyed_swarm import (
    OBSERVER,
    OPERATOR,
    holder,
    secret_of,
    stranger_keys,
    write_keys_section,
)

from swarm_consensus.core.base.values import replace as with_fields
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.admin.access.cli.running import KeyOrder, change_keys
from swarm_consensus.features.admin.access.history.changes import attestation, digest, signed
from swarm_consensus.features.admin.access.messages import (
    KeyAttestationRequest,
    KeyAttestationResponse,
)
from swarm_consensus.features.admin.access.stored_changes import (
    CHANGES_FILE,
    read_changes_file,
    write_changes_file,
)

NEW_OLGA = holder(OPERATOR, 'operator', 1)
BOB = holder('bob', 'operator')
ADMIT_BOB = KeyOrder('bob', BOB.key, 'operator')
REPLACE_OLGA = KeyOrder(OPERATOR, NEW_OLGA.key, revokes=True)
REVOKE_OTTO = KeyOrder(OBSERVER, revokes=True)


class KeysCommand:
    """Three simulated robots, which the command reaches through a stand-in for the client."""

    def __init__(self, directory):
        self.swarm = start_with_keys()
        text = f'swarm: {SWARM}\nrobots: [r1, r2, r3]\n'
        text += write_keys_section(directory, SWARM, self.swarm.robots)
        self.file = parse_swarm(text, directory / 'swarm.yaml')
        self.off = set()

    def listing(self, name, *stations, number=0):
        """Return the keys of a member whose swarm.yaml lists the robots and `stations`."""
        keys = stranger_keys(name, self.swarm.keys['r1'], number)
        return replace(keys, members=(*map(holder, self.swarm.robots), *stations))

    def restart(self, robot, *stations, new_disk=False):
        self.swarm.world.crash(robot)
        if new_disk:
            self.swarm.world.replace_disk(robot)
        self.swarm.world._hosts[robot].keys = self.listing(robot, *stations)
        self.swarm.world.start(robot)
        self.swarm.run(3.0)

    def report(self, robot):
        return key_report(self.swarm, robot)

    def attest(self, robot, number):
        if robot in self.off:
            return b''
        key = self.swarm.request(robot, KeyAttestationRequest, number)
        return self.swarm.wait_for(key, KeyAttestationResponse, 0).signature

    def command(self, keys, order, robot='r1'):
        fleet = self

        class Client:
            def __init__(self, namespace, **_):
                self.robot = namespace.strip('/')
                self.keys = self._bridge = self

            async def __aenter__(self):
                return self

            async def __aexit__(self, *_):
                pass

            async def read(self, after, timeout):
                fleet.swarm.run(0.3)
                report = fleet.report(self.robot)
                return SimpleNamespace(report=with_fields(report, changes=report.changes[after:]))

            async def commit(self, change, timeout):
                return await_change(fleet.swarm, submit_change(fleet.swarm, self.robot, change))

            async def ask(self, start):
                namespace, number, _ = start.args
                return fleet.attest(namespace.strip('/'), number)

        return asyncio.run(change_keys(Client(robot), self.file, keys, order, 5.0))

    def counts(self):
        return [self.report(robot).count for robot in self.swarm.robots]


@pytest.fixture
def fleet(tmp_path):
    return KeysCommand(tmp_path)


@pytest.mark.slow
def test_an_operator_replaces_her_key_twice_and_then_revokes_it(fleet):
    assert fleet.command(fleet.swarm.keys[OPERATOR], REVOKE_OTTO) == 0
    for number in (0, 1):
        old, new = (holder(OPERATOR, 'operator', each) for each in (number, number + 1))
        order = KeyOrder(OPERATOR, new.key, revokes=True)
        assert fleet.command(fleet.listing(OPERATOR, old, number=number), order) == 0
        fleet.restart('r1', new)
    olga = fleet.listing(OPERATOR, new, number=2)
    assert fleet.command(olga, ADMIT_BOB) == 0
    assert fleet.command(olga, KeyOrder(OPERATOR, revokes=True)) == 0
    assert fleet.counts() == [5, 5, 5]
    for former in (fleet.swarm.keys[OPERATOR], olga):
        with pytest.raises(ValueError, match='REFUSED: the key of "olga" was revoked'):
            fleet.command(former, KeyOrder('x', holder('x').key, 'operator'))


@pytest.mark.parametrize('listed', [(), (holder(OPERATOR, 'observer'),), (NEW_OLGA,)])
def test_operator_extends_key_history_signed_by_an_unlisted_operator(fleet, listed):
    admit(fleet.swarm, 'r1', 'bob', 'operator')
    admit(fleet.swarm, 'r1', 'scout')
    assert fleet.command(fleet.listing('bob', BOB, *listed), REVOKE_OTTO) == 0
    assert fleet.counts() == [3, 3, 3]


@pytest.mark.slow
def test_new_robot_catches_up_when_key_command_is_repeated_with_new_key(fleet):
    fleet.command(fleet.swarm.keys[OPERATOR], REVOKE_OTTO)
    fleet.command(fleet.swarm.keys[OPERATOR], REPLACE_OLGA)
    fleet.restart('r1', NEW_OLGA, holder(OBSERVER, 'observer'), new_disk=True)
    assert fleet.counts() == [0, 2, 2] and fleet.report('r1').problems
    assert fleet.command(fleet.listing(OPERATOR, NEW_OLGA, number=1), REPLACE_OLGA) == 0
    assert fleet.counts() == [3, 3, 3] and not fleet.report('r1').problems
    assert keyring_of(fleet.swarm, 'r1').is_revoked(OBSERVER)


@pytest.mark.slow
def test_robot_with_unverified_key_changes_refuses_conflicting_change(fleet):
    fleet.command(fleet.swarm.keys[OPERATOR], REPLACE_OLGA)
    fleet.restart('r1', NEW_OLGA, new_disk=True)
    rival = signed(SWARM, key_change(None, 'scout', role='robot'), secret_of(OPERATOR, 1))
    answer = await_change(fleet.swarm, submit_change(fleet.swarm, 'r1', rival))
    assert answer.status is Status.REFUSED and 'lacks changes of keys' in answer.reason
    committed = fleet.report('r2').changes[0]
    assert (
        await_change(fleet.swarm, submit_change(fleet.swarm, 'r1', committed)).status
        is Status.UNKNOWN
    )
    assert fleet.counts() == [0, 1, 1]


def test_keys_command_refuses_history_confirmed_by_only_one_robot(fleet, monkeypatch):
    """The history looks like a replacement of the operator's key, and admits another operator."""
    first = key_change(None, 'x', role='operator', author='x')
    second = key_change(first, OPERATOR, role='operator', revoke=holder('x').key, author='x')
    report = with_fields(fleet.report('r1'), count=2, changes=(first, second))
    signature = attestation(SWARM, digest(SWARM, second), secret_of('r1'))
    monkeypatch.setattr(fleet, 'report', lambda _: report)
    monkeypatch.setattr(fleet, 'attest', lambda *_: signature)
    with pytest.raises(ValueError, match='1 of its robots confirm them, and it takes 2'):
        fleet.command(fleet.swarm.keys[OPERATOR], with_fields(REVOKE_OTTO, force=True))


@pytest.mark.slow
def test_without_a_majority_of_witnesses_the_operator_can_trust_a_digest(fleet):
    fleet.command(fleet.swarm.keys[OPERATOR], REPLACE_OLGA)
    fleet.off = {'r2', 'r3'}
    olga = fleet.listing(OPERATOR, NEW_OLGA, number=1)
    with pytest.raises(ValueError, match=NEW_OLGA.key.hex()) as error:
        fleet.command(olga, with_fields(REVOKE_OTTO, trust='00'))
    assert fleet.command(olga, with_fields(REVOKE_OTTO, trust=str(error.value).split()[-1])) == 0


@pytest.mark.parametrize('order', [ADMIT_BOB, REPLACE_OLGA, REVOKE_OTTO])
def test_repeated_key_command_is_idempotent(fleet, order, capsys):
    assert [fleet.command(fleet.swarm.keys[OPERATOR], order) for _ in range(2)] == [0, 0]
    assert 'change 1 is committed already' in capsys.readouterr().out
    assert fleet.counts() == [1, 1, 1]


@pytest.mark.slow
def test_role_change_is_not_treated_as_a_duplicate_command(fleet):
    for role in ('operator', 'observer', 'operator'):
        assert fleet.command(fleet.swarm.keys[OPERATOR], with_fields(ADMIT_BOB, role=role)) == 0
        assert keyring_of(fleet.swarm, 'r2').role('bob') == role


def test_keys_command_saves_its_changes_and_repeats_those_that_the_robots_lost(
    fleet, tmp_path, capsys
):
    olga = fleet.swarm.keys[OPERATOR]
    assert fleet.command(olga, REVOKE_OTTO) == 0
    fleet.swarm = start_with_keys()
    assert fleet.command(olga, ADMIT_BOB) == 0
    assert 'revoked the key of otto; it is committed again' in capsys.readouterr().out
    assert keyring_of(fleet.swarm, 'r2').is_revoked(OBSERVER)
    saved = read_changes_file(tmp_path / 'keys' / CHANGES_FILE, SWARM)
    assert tuple(saved) == fleet.report('r1').changes


@pytest.mark.parametrize('is_damaged', [True, False])
def test_damaged_or_rival_file_is_set_aside_and_delays_no_revocation(
    fleet, tmp_path, capsys, is_damaged
):
    file = tmp_path / 'keys' / CHANGES_FILE
    write_changes_file(file, SWARM, [key_change(None, 'r3', revoke=holder('r3').key)])
    if is_damaged:
        file.write_text('junk')
    before = file.read_text()
    admit(fleet.swarm, 'r1', 'scout')
    assert fleet.command(fleet.swarm.keys[OPERATOR], REVOKE_OTTO) == 0
    assert ('is damaged' if is_damaged else '--revoke r3') in capsys.readouterr().err
    assert len(read_changes_file(file, SWARM)) == 2
    assert file.with_name(f'{CHANGES_FILE}.old1').read_text() == before
