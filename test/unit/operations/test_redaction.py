"""Secrets are removed from a report by their form and by their value."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st
import pytest

from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.operations.report.redaction import REMOVED, Redactor, known_secrets


@pytest.mark.parametrize(
    'text',
    [
        'https://anna:XYZ@example.org/v1',
        'tls://XYZ:p@XYZ@example.org:7447',
        'http://example.org/v1?a=1&key=XYZ next',
        'http://localhost:8080/#token=XYZ',
        'Authorization: Bearer XYZ.XYZ',
        "{'Authorization': 'Basic XYZ=='}",
        'HF_TOKEN=XYZ',
        '{"api_key": "XYZ XYZ", "key":"XYZ"}',
        "password: 'XYZ XYZ'",
        'signing_key: XYZ',
        'refused sk-proj-XYZ0123456789abcdef',
        '-----BEGIN EC PRIVATE KEY-----\nXYZ\n-----END EC PRIVATE KEY-----',
        '-----BEGIN PRIVATE KEY-----\nXYZ',
    ],
)
def test_secrets_are_redacted_by_pattern(text: str) -> None:
    shown = Redactor(()).text(text)
    assert 'XYZ' not in shown and REMOVED in shown


@pytest.mark.parametrize(
    'text',
    ['http://example.org:8080/v1', 'key_file: api.txt', '{token: $token}', 'max_tokens: 100'],
)
def test_text_without_secrets_is_unchanged(text: str) -> None:
    assert Redactor(['', '100']).text(text) == text


@given(st.text(), st.text('0123456789XYZ+/\\"', min_size=6), st.text())
def test_a_known_secret_is_removed_anywhere(before: str, secret: str, after: str) -> None:
    text = before + secret + after
    ((name, (shown,)),) = Redactor([secret]).data({f'{text}.': [text]}).items()
    assert secret not in name and secret not in shown


@pytest.mark.parametrize('content', [b'\xef\xbb\xbfXYZ123\r\n', b'XYZ123\n\xff'])
def test_key_is_known_despite_a_bom_or_damage(content: bytes, tmp_path) -> None:
    (tmp_path / 'api.txt').write_bytes(content)
    swarm = parse_swarm('{swarm: a, robots: 1, subjects: {b: {}}}', tmp_path / 'swarm.yaml')
    assert list(known_secrets(swarm, {'key_file': 'api.txt'}, {})) == ['XYZ123']
