"""Tests that key files round-trip, and that errors name the file, line and remedy."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from random import Random
import stat

from hypothesis import given, settings
from hypothesis import strategies as st
import pytest
import yaml

from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.key_files import (
    PUBLIC_FILE,
    existing_files,
    key_file,
    load_keys,
    load_public,
    write_keys,
)
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.wire.errors import KeysError

ROBOTS = ('r1', 'r2', 'r3', 'r4')
DEALT = deal('team', ROBOTS, 1, Random(1).randbytes)


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    write_keys(tmp_path / 'keys', DEALT)
    return tmp_path / 'keys'


def load(folder: Path, robot: str = 'r1') -> Keys:
    return load_keys(folder, 'team', robot, ROBOTS)


def failure(folder: Path, robot: str = 'r1') -> str:
    """Return the error message, and assert that it contains no secret."""
    with pytest.raises(KeysError) as caught:
        load(folder, robot)
    text = str(caught.value)
    for keys in DEALT.values():
        assert keys.signing_key.hex() not in text
        assert keys.coin_share.to_bytes(32, 'little').hex() not in text
    assert text.startswith(str(folder)) and caught.value.__cause__ is None
    return text.removeprefix(str(folder)).lstrip('/')


def change(path: Path, old: str, new: str) -> None:
    text = path.read_text()
    assert text.count(old) == 1, text
    path.write_text(text.replace(old, new))


def test_key_files_round_trip_for_each_robot(folder: Path) -> None:
    for robot in ROBOTS:
        assert load(folder, robot) == DEALT[robot]
    assert load_public(folder, 'team', ROBOTS) == DEALT['r1'].public


def test_robot_needs_only_public_file_and_own_key_file(folder: Path) -> None:
    for name in existing_files(folder):
        if name not in (PUBLIC_FILE, 'r2.key'):
            (folder / name).unlink()
    assert load(folder, 'r2') == DEALT['r2']


def test_secret_files_are_private_and_public_file_is_readable(folder: Path) -> None:
    modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in folder.iterdir()}
    secret = {f'{robot}.key': 0o600 for robot in ROBOTS}
    assert modes == {PUBLIC_FILE: 0o644, '.gitignore': 0o644, **secret}
    assert (folder / '.gitignore').read_text() == '*.key\n'


def test_key_files_are_yaml_with_string_values(folder: Path) -> None:
    """Any YAML library reads names and keys as strings, not as numbers or booleans."""
    public = yaml.safe_load((folder / PUBLIC_FILE).read_text())
    assert list(public) == ['version', 'swarm', 'robots', 'coin']
    assert public['robots'] == {r: key.hex() for r, key in DEALT['r1'].public.robots.items()}
    assert public['coin']['faults_max'] == 1
    assert [bytes.fromhex(c) for c in public['coin']['commitments']] == list(
        DEALT['r1'].public.commitments
    )
    key = yaml.safe_load((folder / 'r1.key').read_text())
    assert key['signing_key'] == DEALT['r1'].signing_key.hex()
    for path in folder.glob('[!.]*'):
        names = yaml.safe_load(path.read_text())
        assert names['version'] == 1 and names['swarm'] == 'team'


@pytest.mark.parametrize('names', [('no', 'yes'), ('1', '0x10'), ('null', 'küche'), ('a b', 'c')])
def test_yaml_keyword_names_round_trip_in_key_files(tmp_path: Path, names: tuple[str, ...]) -> None:
    dealt = deal('true', names, 0, Random(1).randbytes)
    write_keys(tmp_path, dealt)
    for name in names:
        assert load_keys(tmp_path, 'true', name, names) == dealt[name]


# -- invalid key files -----------------------------------------------------------------------------


def test_missing_keys_directory_or_file_is_reported(tmp_path: Path, folder: Path) -> None:
    nowhere = tmp_path / 'nowhere'
    assert failure(nowhere) == (
        ': there is no such directory; make the keys of the swarm with `swarm keys FILE`, and '
        'copy public.yaml and the key file of each robot to it'
    )
    assert failure(folder, 'r9') == (
        'r9.key: is missing; copy it from the directory that `swarm keys` wrote, or make keys with '
        '`swarm keys FILE`'
    )
    (folder / PUBLIC_FILE).unlink()
    assert failure(folder).startswith('public.yaml: is missing; ')
    (folder / PUBLIC_FILE).mkdir()
    assert failure(folder) == 'public.yaml: is a directory, where `swarm keys` writes a file'


@pytest.mark.parametrize('mode', [0o640, 0o604, 0o660, 0o644, 0o610])
def test_a_key_that_others_can_read_is_refused(folder: Path, mode: int) -> None:
    (folder / 'r1.key').chmod(mode)
    assert failure(folder) == (
        f'r1.key: is accessible to other users (mode {mode:04o}), who may have read its secrets; '
        f'restrict it with: chmod 600 {folder / "r1.key"} (and generate new keys if it may have '
        'been read)'
    )
    (folder / 'r1.key').chmod(0o400)
    assert load(folder) == DEALT['r1']


def test_keys_of_another_swarm_are_rejected(folder: Path) -> None:
    change(folder / PUBLIC_FILE, 'swarm: "team"', 'swarm: "other"')
    assert failure(folder).startswith(
        "public.yaml:4: holds the keys of swarm 'other', not of 'team'; specify the directory "
    )


def test_key_file_of_another_robot_is_rejected(folder: Path) -> None:
    (folder / 'r2.key').replace(folder / 'r1.key')
    assert failure(folder) == (
        "r1.key:5: is for robot 'r2', not 'r1'; copy the file that `swarm keys` wrote for robot "
        "'r1' of swarm 'team'"
    )


def test_robots_without_key_are_named_in_error(folder: Path) -> None:
    with pytest.raises(KeysError) as caught:
        load_keys(folder, 'team', 'r1', [*ROBOTS, 'r5', 'r6'])
    assert 'public.yaml:5: has no key of r5, r6; the robots of the swarm have changed' in str(
        caught.value
    )
    # A surplus key of a robot that has left is harmless.
    assert load_keys(folder, 'team', 'r1', ROBOTS[:3]) == DEALT['r1']


def test_key_files_from_different_generations_are_rejected(tmp_path: Path, folder: Path) -> None:
    other = deal('team', ROBOTS, 1, Random(2).randbytes)
    write_keys(tmp_path / 'other', other)
    (tmp_path / 'other' / 'r1.key').replace(folder / 'r1.key')
    assert failure(folder) == (
        f'r1.key:6: was not generated together with {folder}/public.yaml, or one of the two was '
        'changed; copy both from the directory that `swarm keys` wrote, using the same one for '
        'all robots'
    )


@pytest.mark.parametrize(
    ('old', 'new', 'said'),
    [
        ('version: 1', 'version: 2', "public.yaml:3: version is '2', and this program knows 1"),
        ('version: 1\n', '', 'public.yaml:3: version is missing'),
        ('version: 1', 'version: [1]', 'public.yaml:3: version must be a single value'),
        ('version: 1', 'version: 1\nfoo: 1', 'public.yaml:4: foo is not known'),
        ('version: 1', 'version: 1\nversion: 1', 'public.yaml:4: version appears twice'),
        ('"r2": ', '"r1": ', 'public.yaml:7: robots.r1 appears twice'),
        ("  - '", "  - 'x", 'public.yaml:13: coin.commitments has 65 characters, and must have 64'),
        ("  - '", '  - [1]\n  - ', None),
        ('faults_max: 1', 'faults_max: 2', 'public.yaml: there are 2 commitments; faults_max 2'),
        ('faults_max: 1', 'faults_max: 9', 'public.yaml: faults_max is 9; with 4 robots it must'),
        ('faults_max: 1', 'faults_max: -1', 'coin.faults_max must be a whole number from 0'),
        ('faults_max: 1', 'faults_max: 1.5', 'coin.faults_max must be a whole number from 0'),
        ('coin:', 'coin: 5\nwine:', 'public.yaml:11: wine is not known'),
        ('robots:\n', 'robots: 5\nrobot:\n', 'public.yaml:6: robot is not known'),
    ],
)
def test_modified_public_file_is_rejected(
    folder: Path, old: str, new: str, said: str | None
) -> None:
    path = folder / PUBLIC_FILE
    text = path.read_text()
    assert old in text
    path.write_text(text.replace(old, new, 1))
    found = failure(folder)
    if said is not None:
        assert said in found
    assert 'copy' in found or 'generate' in found


def test_invalid_public_keys_are_rejected(folder: Path) -> None:
    path = folder / PUBLIC_FILE
    whole = path.read_text()
    keys = DEALT['r1'].public.robots
    for bad, said in (
        ('00' * 32, "public.yaml: the key of robot 'r2' is not an Ed25519 public key"),
        ('zz' * 32, 'public.yaml:7: robots.r2 must be 64 hex digits (0-9, a-f)'),
        ('٣' * 64, 'public.yaml:7: robots.r2 must be 64 hex digits (0-9, a-f)'),
        ('ab' * 31, 'public.yaml:7: robots.r2 has 62 characters, and must have 64 hex digits'),
        (keys['r1'].hex(), "public.yaml: robots 'r1' and 'r2' have the same key"),
    ):
        path.write_text(whole.replace(keys['r2'].hex(), bad))
        assert failure(folder).startswith(said)
    other = deal('team', ROBOTS, 1, Random(2).randbytes)['r2'].public.robots['r2']
    path.write_text(whole.replace(keys['r2'].hex(), other.hex()))
    assert 'was not generated together with' in failure(folder)


@pytest.mark.parametrize(
    ('field', 'text', 'said'),
    [
        ('signing_key', 'ab' * 32, "r1.key: the signing key does not belong to robot 'r1'"),
        (
            'coin_share',
            'ab' * 31 + '01',
            "r1.key: the threshold coin share does not belong to robot 'r1'",
        ),
        ('coin_share', '00' * 32, "r1.key: the threshold coin share does not belong to robot 'r1'"),
        ('coin_share', 'ff' * 32, 'r1.key:8: coin_share is too large'),
        ('coin_share', 'ff' * 31, 'r1.key:8: coin_share has 62 characters'),
        ('signing_key', '', 'r1.key:7: signing_key has 0 characters'),
        ('public', 'ab' * 32, 'r1.key:6: was not generated together with'),
    ],
)
def test_modified_secret_file_is_rejected(folder: Path, field: str, text: str, said: str) -> None:
    path = folder / 'r1.key'
    lines = path.read_text().splitlines()
    lines = [f"{field}: '{text}'" if line.startswith(f'{field}:') else line for line in lines]
    path.write_text('\n'.join(lines) + '\n')
    assert failure(folder).startswith(said)


@pytest.mark.parametrize('name', [PUBLIC_FILE, 'r1.key'])
@pytest.mark.parametrize(
    'save',
    [
        lambda text: text.replace('\n', '\r\n').encode('utf-8-sig'),
        lambda text: text.replace('  ', '\t').replace(': ', ':\t').encode(),
        lambda text: text.replace(' ', '\u00a0').replace('version', '\u200bversion').encode(),
        lambda text: text.replace('"', '\u201d').replace("'", '\u2019').encode(),
    ],
    ids='windows tabs odd-characters curly-quotes'.split(),
)
def test_key_files_reformatted_by_editor_still_load(
    folder: Path, name: str, save: Callable[[str], bytes]
) -> None:
    (folder / name).write_bytes(save((folder / name).read_text()))
    assert load(folder) == DEALT['r1']


def test_key_file_in_another_encoding_is_rejected(folder: Path) -> None:
    (folder / 'r1.key').write_text((folder / 'r1.key').read_text(), encoding='utf-16')
    assert 'r1.key:1: is not UTF-8 text; save the file as UTF-8' in failure(folder)


@pytest.mark.parametrize('name', [PUBLIC_FILE, 'r1.key'])
def test_truncated_key_file_is_rejected(folder: Path, name: str) -> None:
    path = folder / name
    whole = path.read_bytes()
    for end in [*range(0, len(whole) - 1, 7), len(whole) - 2]:
        path.write_bytes(whole[:end])
        assert name in failure(folder)
    # Only the final newline may be missing.
    path.write_bytes(whole[:-1])
    assert load(folder) == DEALT['r1']


@pytest.mark.parametrize('name', [PUBLIC_FILE, 'r1.key'])
@pytest.mark.parametrize(
    'garbage',
    [
        b'', b'\n', b'# only words\n', b'5', b'[1, 2]', b'a: [', b'\xff\xfe\x00', b'\0',
        b'{' * 50_000, b'a: &a [*a]', b'? [1]\n: 2', b'x: ' + b'y' * 2_000_000,
        b'--- 1\n--- 2\n', b'!!python/object:os.system {}', b'\tversion: 1',
    ],
)  # fmt: skip
def test_garbage_key_file_error_names_the_file(folder: Path, name: str, garbage: bytes) -> None:
    (folder / name).write_bytes(garbage)
    assert failure(folder).startswith(name)


@given(st.integers(0, 3000), st.integers(1, 255))
@settings(max_examples=150)
def test_corrupt_byte_never_yields_different_key(
    tmp_path_factory: pytest.TempPathFactory, at: int, flip: int
) -> None:
    folder = tmp_path_factory.mktemp('keys')
    write_keys(folder, DEALT)
    for name in (PUBLIC_FILE, 'r1.key'):
        whole = (folder / name).read_bytes()
        damaged = bytearray(whole)
        damaged[at % len(damaged)] ^= flip
        (folder / name).write_bytes(damaged)
        try:
            assert load(folder) == DEALT['r1']  # the flip hit a comment or a hex digit's case
        except KeysError as error:
            assert name in str(error)
        (folder / name).write_bytes(whole)


# -- writing ---------------------------------------------------------------------------------------


def test_existing_keys_are_not_overwritten_silently(folder: Path) -> None:
    before = {path: path.read_bytes() for path in folder.iterdir()}
    other = deal('team', ROBOTS, 1, Random(2).randbytes)
    with pytest.raises(KeysError, match=r'holds keys already \(public.yaml, r1.key, r2.key'):
        write_keys(folder, other)
    assert {path: path.read_bytes() for path in folder.iterdir()} == before
    written = write_keys(folder, other, replace=True)
    assert [path.name for path in written] == [PUBLIC_FILE, *(f'{r}.key' for r in ROBOTS)]
    assert load(folder) == other['r1']


def test_single_existing_key_file_blocks_writing(folder: Path) -> None:
    for path in folder.iterdir():
        if path.name != 'r3.key':
            path.unlink()
    with pytest.raises(KeysError, match=r'holds keys already \(r3.key\)'):
        write_keys(folder, DEALT)


def test_replaced_key_file_gets_private_permissions(folder: Path) -> None:
    (folder / 'r1.key').chmod(0o666)
    (folder / 'r2.key.part').write_text('left by a crash')
    write_keys(folder, DEALT, replace=True)
    assert load(folder) == DEALT['r1'] and not list(folder.glob('*.part'))


def test_unwritable_keys_directory_is_reported(tmp_path: Path) -> None:
    (tmp_path / 'file').write_text('')
    with pytest.raises(KeysError, match='cannot be written: '):
        write_keys(tmp_path / 'file', DEALT)
    with pytest.raises(KeysError, match='cannot be written: '):
        write_keys(tmp_path / 'file' / 'below', DEALT)


@pytest.mark.parametrize('name', ['', '.', '..', 'a/b', '/etc/passwd', '.hidden', 'a\0b'])
def test_path_traversal_in_robot_name_is_rejected(tmp_path: Path, name: str) -> None:
    with pytest.raises(ValueError, match='is not a valid file name'):
        key_file(name)
    with pytest.raises(ValueError, match='is not a valid file name'):
        write_keys(tmp_path / 'keys', deal('team', [name], 0))
    assert not (tmp_path / 'keys').exists()


def test_writing_no_keys_raises_value_error(tmp_path: Path) -> None:
    with pytest.raises(ValueError, match='no keys to write'):
        write_keys(tmp_path, {})
