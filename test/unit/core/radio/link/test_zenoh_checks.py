"""`swarm check` names the cause when the settings or files of the Zenoh link cannot work."""

from __future__ import annotations

import json
import shutil
import sys

import pytest
from swarm_testing.zenoh_network import expire, make_certificates, zenoh_link

from swarm_consensus.cli.main import main
from swarm_consensus.core.radio.link.zenoh.certificates import certificate_files, date_problem


@pytest.fixture(scope='module')
def made(tmp_path_factory):
    return [make_certificates(tmp_path_factory.mktemp('tls')) for _ in range(2)]


@pytest.fixture
def tls(made, tmp_path):
    return shutil.copytree(made[0], tmp_path / 'tls')


@pytest.fixture
def check(tmp_path, capsys):
    def run(**network):
        file = tmp_path / 'swarm.yaml'
        sections = {'swarm': 'test', 'robots': 2, 'network': {'link': 'zenoh', **network}}
        file.write_text(json.dumps(sections))
        main(['keys', str(file), '--force'])
        capsys.readouterr()
        return main(['check', str(file)]), capsys.readouterr().err

    return run


@pytest.mark.slow
def test_zenoh_settings_from_manual_are_valid(check, tls):
    routers = ['base.example.org', '[::1]:7448', 'quic/10.0.0.1:7447?mixed_rel=1']
    assert check(routers=routers, certificates='tls') == (0, '')


@pytest.mark.parametrize(
    ('network', 'cause'),
    [
        ({'routers': ['a b']}, '"a b" is invalid'),
        ({'routers': ['base:70000']}, '"base:70000" is invalid'),
        ({'routers': ['http://base']}, '"http://base" is invalid'),
        ({'routers': ['tls/base']}, 'uses TLS; set network.certificates'),
        ({'routers': ['tcp/base'], 'certificates': 'tls'}, 'is not encrypted'),
        ({'routers': ['base'], 'static_peers': ['scout']}, 'static_peers has no effect'),
        ({'zenoh_config': 'swarm.yaml'}, 'network.zenoh_config: '),
        ({'link': 'private', 'certificates': 'tls'}, 'certificates needs `link: zenoh`'),
        ({'link': 'shared', 'routers': ['base']}, 'routers needs `link: zenoh`'),
        ({'certificates': '$NO_SUCH_VARIABLE/tls'}, 'the environment has no $NO_SUCH_VARIABLE'),
    ],
)
def test_check_rejects_invalid_zenoh_settings(check, tls, network, cause):
    code, printed = check(**network)
    assert code == 2 and cause in printed


@pytest.mark.parametrize(
    ('source', 'target', 'cause'),
    [
        ((0, 'robot_1.key'), 'robot_2.key', 'robot_2.key is not the key of'),
        ((0, 'robot_2.pem'), 'robot_2.key', 'robot_2.key is not a private key'),
        ((0, 'robot_2.key'), 'robot_2.pem', 'robot_2.pem is not a certificate'),
        ((1, 'ca.pem'), 'ca.pem', 'is not signed by the authority'),
    ],
)
def test_check_rejects_invalid_zenoh_files(check, made, tls, source, target, cause):
    shutil.copy(made[source[0]] / source[1], tls / target)
    code, printed = check(certificates='tls')
    assert code == 2 and cause in printed


def test_missing_tls_file_warns_in_check_and_fails_on_robot(check, tls):
    (tls / 'robot_2.key').unlink()
    code, printed = check(certificates='tls')
    assert code == 0 and f'there is no file {tls}/robot_2.key' in printed
    with pytest.raises(ValueError, match='there is no file'):
        zenoh_link('robot_2', certificates=str(tls))


def test_missing_zenoh_package_warns_in_check_and_fails_on_robot(check, monkeypatch):
    monkeypatch.setitem(sys.modules, 'zenoh', None)
    code, printed = check()
    assert code == 0 and "pip install 'eclipse-zenoh" in printed
    with pytest.raises(ValueError, match="pip install 'eclipse-zenoh"):
        zenoh_link('robot_1')


def test_expired_certificate_is_only_a_warning(check, tls):
    assert date_problem(certificate_files(str(tls), 'robot_1')) == ''
    expire(tls, 'robot_1')
    code, printed = check(certificates='tls')
    assert code == 0 and 'robot_1.pem is valid from' in printed
    zenoh_link('robot_1', certificates=str(tls), discovery='off').destroy()
