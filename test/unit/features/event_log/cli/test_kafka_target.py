"""Tests of parsing user-written Kafka addresses and settings."""

from __future__ import annotations

import pytest

from swarm_consensus.features.event_log.cli.log import kafka_target


@pytest.mark.parametrize('address', ['kafka://a:1', 'kafka:///t', 'http://a/t', 'kafka://a/t/u'])
def test_an_address_needs_servers_and_a_topic(address):
    with pytest.raises(ValueError, match='HOST:PORT/TOPIC'):
        kafka_target(address, None)


def test_kafka_settings_error_gives_line_number_without_its_content(tmp_path):
    file = tmp_path / 'kafka.conf'
    with pytest.raises(ValueError, match='No such file'):
        kafka_target('kafka://a/t', file)
    file.write_bytes(b'\xef\xbb\xbf# site\r\nsasl.password = a=b\r\n\r\n')
    settings = {'sasl.password': 'a=b', 'bootstrap.servers': 'a:1,b:2'}
    assert kafka_target('kafka://a:1,b:2/t', file) == (settings, 't')
    file.write_text('\nsecret\n')
    with pytest.raises(ValueError, match=r'conf:2: write name=value$'):
        kafka_target('kafka://a/t', file)


@pytest.mark.parametrize(
    ('written', 'meant'),
    [
        ('"SASL_SSL"', 'SASL_SSL'),
        ("' two words '", ' two words '),
        ('SASL_SSL   # as at the site', 'SASL_SSL'),
        ('SASL_SSL\t#"quoted"', 'SASL_SSL'),
        ('"a # b" # the "old" one', 'a # b'),
        ('"a"#comment', 'a'),
        ('\'say "hi"\'', 'say "hi"'),
        ('""', ''),
        ('# none yet', ''),
        ('#pass#word;', '#pass#word;'),
        ('principal="a b"', 'principal="a b"'),
        (r'"C:\new"', r'C:\new'),
    ],
)
def test_quotes_and_comments_are_not_part_of_a_value(tmp_path, written, meant):
    file = tmp_path / 'kafka.conf'
    file.write_text(f'; ini\n! properties\n  # shell\nname = {written}\n')
    assert kafka_target('kafka://a/t', file)[0] == {'name': meant, 'bootstrap.servers': 'a'}


@pytest.mark.parametrize('written', ['"secret', '"secret\'', '"secret" more'])
def test_unbalanced_quotes_are_refused_without_showing_the_value(tmp_path, written):
    file = tmp_path / 'kafka.conf'
    file.write_text(f'sasl.password={written}\n')
    with pytest.raises(ValueError, match='conf:1: .*quote') as error:
        kafka_target('kafka://a/t', file)
    assert 'secret' not in str(error.value)
