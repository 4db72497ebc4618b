"""The section `http` of swarm.yaml."""

from pathlib import Path

import pytest

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.schema import schemas
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.views.http.settings import HttpSettings, validate_server
from swarm_consensus.views.live.access import Access, AccessError, RoleToken


def swarm_with(section, robots=1):
    return parse_swarm(f'swarm: s\nrobots: {robots}\n{section}', Path('/site/swarm.yaml'))


def parameters(section):
    return [x.parameters for x in compose(swarm_with(section)) if x.executable == 'http_node']


def test_node_runs_only_with_a_port_and_gets_the_roles_and_paths_of_the_file():
    assert parameters('') == []
    (values,) = parameters('http: {port: 80, tokens: ["orders:a"]}\nroles: {orders: [add_task]}')
    assert HttpSettings.from_values(values).role_files() == [
        ('orders', ('add_task',), Path('/site/a'))
    ]


@pytest.mark.parametrize(
    ('keys', 'message'),
    [
        ('', 'needs a token'),
        ('tokens: [secret]', 'ROLE:FILE'),
        ('tokens: ["robot:a"]', 'no role "robot"'),
        ('tokens: ["orders:a"], key: k', 'together'),
        ('tokens: ["orders:a"], address: all', 'IPv4'),
    ],
)
def test_invalid_settings_are_refused(keys, message):
    with pytest.raises(ValueError, match=message):
        validate_server(*parameters(f'http: {{port: 80, {keys}}}'))


@pytest.mark.parametrize(
    ('section', 'warning'),
    [
        ('http: {tokens: ["orders:a"]}', 'without `port`'),
        ('http: {port: 80, address: 0.0.0.0}', 'intercept'),
        ('http: {port: 80}', 'share a port'),
        ('roles: {pilot: [add_task]}', 'only the tokens'),
    ],
)
def test_likely_mistakes_get_a_warning(section, warning):
    swarm = swarm_with(section, robots=2)
    assert any(warning in text for schema in schemas() for text in schema.warnings(swarm))


def test_one_token_cannot_have_two_roles():
    with pytest.raises(AccessError, match='duplicate'):
        Access('x' * 16, [RoleToken('x' * 16, 'orders', ())])
