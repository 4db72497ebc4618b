"""Who may read `swarm dashboard`, and what it prints of its token."""

import argparse
import socket

import pytest

from swarm_consensus.cli import dashboard
from swarm_consensus.views.http.settings import HttpSettings
from swarm_consensus.views.live.access import AccessError

URL = 'http://127.0.0.1:8420/'
PUBLIC_URL = 'https://fleet.example/ward'


@pytest.fixture(autouse=True)
def no_token_in_environment(monkeypatch):
    monkeypatch.delenv(dashboard.TOKEN_VARIABLE, raising=False)


def parsed(words):
    parser = argparse.ArgumentParser()
    dashboard.add_arguments(parser)
    return parser.parse_args(words.split())


def access_of(words, *role_tokens):
    return dashboard._access(parsed(words), HttpSettings(tokens=role_tokens))


@pytest.mark.parametrize('words', ['', '--host localhost', '--host ::1'])
def test_reads_on_loopback_need_a_token_only_on_request(words):
    assert not dashboard._is_private(parsed(words))
    assert dashboard._is_private(parsed(f'{words} --private'))


@pytest.mark.parametrize(
    'words', ['--host 0.0.0.0', '--host ::', '--host=', '--host hall', f'--public-url {PUBLIC_URL}']
)
def test_reads_from_a_network_need_a_token_unless_they_are_public(words):
    assert dashboard._is_private(parsed(words))
    assert dashboard._is_private(parsed(f'{words} --private'))
    assert not dashboard._is_private(parsed(f'{words} --public'))


def test_each_start_makes_another_token_and_keeps_those_of_roles(tmp_path):
    links = set()
    for _ in range(2):
        access, login = access_of('', f'orders:{tmp_path / "orders"}')
        assert access.allows(f'Bearer {login(URL).removeprefix(f"{URL}#token=")}')
        assert [each.role for each in access.tokens] == ['operator', 'orders']
        links.add(login(URL))
    assert len(links) == 2


@pytest.mark.parametrize('is_terminal', [False, True])
def test_given_token_is_printed_only_to_a_terminal(monkeypatch, is_terminal):
    monkeypatch.setenv(dashboard.TOKEN_VARIABLE, 'correct horse battery')
    monkeypatch.setattr('sys.stdout.isatty', lambda: is_terminal)
    _, login = access_of('')
    ending = '#token=correct%20horse%20battery' if is_terminal else " with the operator's token"
    assert login(URL) == URL + ending


def test_server_without_a_page_is_never_public(tmp_path):
    with pytest.raises(AccessError, match='remove --public'):
        access_of(f'--no-page --public --token-file {tmp_path / "token"}')


def test_link_has_the_address_that_browsers_use():
    assert dashboard._page_url(URL, '') == URL
    assert dashboard._page_url(URL, PUBLIC_URL) == f'{PUBLIC_URL}/'
    for everywhere in ('https://0.0.0.0:1/', 'https://[::]:1/', 'https://:1/'):
        assert dashboard._page_url(everywhere, '') == f'https://{socket.gethostname()}:1/'
