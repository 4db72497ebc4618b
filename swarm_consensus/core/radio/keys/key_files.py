"""
Key files of a swarm, in one directory per swarm: `public.yaml` and a `<robot>.key` per robot.

A robot needs `public.yaml` and its own file, which only its user may read. A hash links the files
that were dealt together. A member that made its own key has only its own file, and swarm.yaml lists
the public key. The files are human-readable. Errors give the file, line and remedy, and never
contain a secret.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
import json
import os
from pathlib import Path
import stat
from types import MappingProxyType

import yaml

from swarm_consensus.core.base.owners import chown_to_directory_owner
from swarm_consensus.core.base.typed_text import NOT_UTF8, NotUtf8Error, decode_text, normalize_text
from swarm_consensus.core.radio.keys import curve
from swarm_consensus.core.radio.keys.key_fields import HEX, VERSION, KeyFields, damaged, parse_yaml
from swarm_consensus.core.radio.keys.keyring import KeyHolder
from swarm_consensus.core.radio.keys.keys import Keys, PublicKeys
from swarm_consensus.core.radio.keys.member_parameters import MemberSettings
from swarm_consensus.core.radio.keys.rights import OPERATOR
from swarm_consensus.core.radio.keys.signing import SEED_BYTES
from swarm_consensus.core.radio.wire.errors import KeysError
from swarm_consensus.core.storage.files import atomic_write

PUBLIC_FILE = 'public.yaml'
KEY_SUFFIX = '.key'

_FILE_BYTES_MAX = 1_000_000
_STRAIGHT = str.maketrans('\u201c\u201d\u201e\u201f\u2018\u2019\u201a\u201b', '"' * 4 + "'" * 4)
_KEY_MODE = 0o600
_PUBLIC_MODE = 0o644
_DEAL = '`swarm keys`'
_OWN = '`swarm keys FILE --own NAME`'
_OWN_FIELDS = ('version', 'swarm', 'name', 'signing_key')
_PUBLIC_FIELDS = ('version', 'swarm', 'robots', 'coin')
_COIN_FIELDS = ('faults_max', 'commitments')
_KEY_FIELDS = ('version', 'swarm', 'robot', 'public', 'signing_key', 'coin_share')


def key_file(robot: str) -> str:
    """
    Return the name of a robot's key file.

    :raises ValueError: the robot name is not a valid file name.
    """
    if not robot or robot.startswith('.') or '/' in robot or '\0' in robot:
        raise ValueError(f'robot name {robot[:100]!r} is not a valid file name')
    return robot + KEY_SUFFIX


# -- reading ---------------------------------------------------------------------------------------


def public_key_from(text: str) -> bytes:
    """
    Decode a public key as `swarm keys` prints it.

    :raises ValueError: the text is not a public key.
    """
    if len(text) != 2 * curve.POINT_BYTES or not HEX.fullmatch(text):
        raise ValueError(f'must be the {2 * curve.POINT_BYTES} hex digits that {_OWN} prints')
    if not curve.is_point(key := bytes.fromhex(text)):
        raise ValueError('is not an Ed25519 public key; copy it again')
    return key


def key_holder(name: str, given: MemberSettings) -> KeyHolder:
    """
    Convert an entry of `members`.

    :raises ValueError: its key is invalid.
    """
    try:
        return KeyHolder(name, public_key_from(given.key), given.role)
    except ValueError as error:
        raise ValueError(f'members.{name}.key {error}') from None


def load_keys(
    folder: Path,
    swarm: str,
    robot: str,
    robots: Iterable[str],
    members: tuple[KeyHolder, ...] = (),
    roles: Mapping[str, tuple[str, ...]] = MappingProxyType({}),
) -> Keys:
    """
    Load and validate the keys of a robot or station.

    :param robots: all robots of the swarm; each must have a dealt key or be among `members`.
    :param members: the members that swarm.yaml lists with a key; likewise `roles`.
    :raises KeysError: the keys are missing or invalid.
    """
    listed = {member.name: member.key for member in members}
    unlisted = [name for name in robots if name not in listed]
    try:
        has_public = (folder / PUBLIC_FILE).exists()
    except OSError as error:
        raise KeysError(folder, f'cannot be read: {error.strerror}') from None
    public = None
    if not members or has_public:
        public = load_public(folder, swarm, unlisted)
    elif unlisted:
        raise KeysError(
            folder / PUBLIC_FILE,
            f'is missing, and `members` of swarm.yaml has no key of {", ".join(unlisted)}; copy '
            f'the file from the directory that {_DEAL} wrote, or run {_OWN} on each of them',
        )
    try:
        path = folder / key_file(robot)
    except ValueError as error:
        raise KeysError(folder, str(error)) from None
    if not path.exists() and (public is None or robot in listed):
        raise KeysError(path, f'is missing; make the key of {robot} on its machine with {_OWN}')
    root = parse_yaml(path, _read(path, secret=True))
    if _is_own(root):
        keys = Keys(robot, public, _own_key(path, root, swarm, robot))
    else:
        keys = _dealt_keys(path, root, public or load_public(folder, swarm, ()), robot)
    keys = replace(keys, members=members, roles=roles)
    keyring = keys.keyring()
    owners: dict[bytes, str] = {}
    for name, holder in keyring.holders.items():
        if (owner := owners.setdefault(holder.key, name)) != name:
            raise KeysError(folder, f'{owner} and {name} have the same key; each needs its own')
    own = keys.public_key
    named = keyring.key(robot)
    if named not in (None, own):
        raise KeysError(
            path,
            f'does not match the key of {robot} in '
            f'{"`members` of swarm.yaml" if robot in listed else PUBLIC_FILE}; if this file is the '
            f'right one, write `members: {{{robot}: {{key: {own.hex()}}}}}` in swarm.yaml',
        )
    return keys


def own_key_names(folder: Path) -> list[str]:
    """Return the names whose key in a directory was not dealt; unreadable files are left out."""
    found = []
    for name in existing_files(folder):
        with suppress(KeysError):
            if _is_own(parse_yaml(folder / name, _read(folder / name))):
                found.append(name.removesuffix(KEY_SUFFIX))
    return found


def _is_own(root: yaml.Node) -> bool:
    return isinstance(root, yaml.MappingNode) and any(key.value == 'name' for key, _ in root.value)


def _own_key(path: Path, root: yaml.Node, swarm: str, name: str) -> bytes:
    fields = KeyFields(path, root, _OWN_FIELDS)
    fields.check_version()
    fields.expect('swarm', swarm, f'make a key with {_OWN}')
    fields.expect('name', name, f'make a key with {_OWN}')
    return fields.hex_bytes('signing_key', SEED_BYTES)


def _dealt_keys(path: Path, root: yaml.Node, public: PublicKeys, robot: str) -> Keys:
    folder = path.parent
    swarm = public.swarm
    fields = KeyFields(path, root, _KEY_FIELDS)
    fields.check_version()
    remedy = f"copy the file that {_DEAL} wrote for robot '{robot}' of swarm '{swarm}'"
    fields.expect('swarm', swarm, remedy)
    fields.expect('robot', robot, remedy)
    digest = fields.hex_bytes('public', len(public.digest))
    signing_key = fields.hex_bytes('signing_key', 32)
    share_bytes = fields.hex_bytes('coin_share', curve.SCALAR_BYTES)
    if digest != public.digest:
        raise KeysError(
            path,
            f'was not generated together with {folder / PUBLIC_FILE}, or one of the two was '
            f'changed; copy both from the directory that {_DEAL} wrote, using the same one for '
            'all robots',
            fields.line('public'),
        )
    share = curve.scalar_from(share_bytes)
    if share is None:
        raise damaged(path, 'coin_share is too large', fields.line('coin_share'))
    try:
        return Keys(robot, public, signing_key, share)
    except ValueError as error:
        raise damaged(path, str(error)) from None


def load_public(folder: Path, swarm: str, robots: Iterable[str]) -> PublicKeys:
    """
    Return the public keys of a swarm.

    :param robots: robots that must have a key; extra keys of former members are allowed.
    :raises KeysError: the keys are missing or invalid.
    """
    if not folder.is_dir():
        raise KeysError(
            folder,
            'there is no such directory; make the keys of the swarm with `swarm keys FILE`, and '
            f'copy {PUBLIC_FILE} and the key file of each robot to it',
        )
    path = folder / PUBLIC_FILE
    fields = KeyFields(path, parse_yaml(path, _read(path)), _PUBLIC_FIELDS, optional=(OPERATOR,))
    fields.check_version()
    found, line = fields.text('swarm')
    if found != swarm:
        raise KeysError(
            path,
            f"holds the keys of swarm '{found}', not of '{swarm}'; specify the directory of this "
            f'swarm, or generate keys for it with {_DEAL}',
            line,
        )
    members = fields.fields('robots')
    keys = {robot: members.hex_bytes(robot, curve.POINT_BYTES) for robot in members.names}
    missing = [robot for robot in robots if robot not in keys]
    if missing:
        raise KeysError(
            path,
            f'has no key of {", ".join(missing)}; the robots of the swarm have changed since the '
            f'keys were generated. Run `swarm keys FILE --own {missing[0]}` on that robot, and '
            'add the line that it prints to `members` in every swarm.yaml; all other keys stay '
            'valid',
            fields.line('robots'),
        )
    coin = fields.fields('coin', _COIN_FIELDS)
    faults_max = coin.number('faults_max')
    commitments = coin.hex_list('commitments', curve.POINT_BYTES)
    operator = fields.hex_bytes(OPERATOR, curve.POINT_BYTES) if OPERATOR in fields.names else b''
    try:
        public = PublicKeys(swarm, keys, faults_max, commitments, operator)
        # Evaluate now, so that an invalid polynomial is reported as an error in the file.
        _ = public.share_points
        return public
    except ValueError as error:
        raise damaged(path, str(error)) from None


def _read(path: Path, secret: bool = False) -> str:
    """Return the text of a file; a secret file must be inaccessible to other users."""
    try:
        with path.open('rb') as file:
            mode = os.fstat(file.fileno()).st_mode
            data = file.read(_FILE_BYTES_MAX + 1)
    except FileNotFoundError:
        raise KeysError(
            path,
            f'is missing; copy it from the directory that {_DEAL} wrote, or make keys with `swarm '
            'keys FILE`',
        ) from None
    except IsADirectoryError:
        raise KeysError(path, f'is a directory, where {_DEAL} writes a file') from None
    except OSError as error:
        text = f'cannot be read: {error.strerror}; it must belong to the user that runs the robot'
        raise KeysError(path, text) from None
    if secret and stat.S_IMODE(mode) & 0o077:
        raise KeysError(
            path,
            f'is accessible to other users (mode {stat.S_IMODE(mode):04o}), who may have read its '
            f'secrets; restrict it with: chmod 600 {path} (and generate new keys if it may have '
            'been read)',
        )
    if len(data) > _FILE_BYTES_MAX:
        raise KeysError(path, f'is larger than {_FILE_BYTES_MAX} bytes; {_DEAL} has not written it')
    try:
        text = decode_text(data, path)
    except NotUtf8Error as error:
        raise KeysError(path, f'is {NOT_UTF8}, or copy it again', error.line) from None
    # Normalize changes made by editors and word processors; the hash still protects the content.
    return normalize_text(text).translate(_STRAIGHT).expandtabs(2)


# -- writing ---------------------------------------------------------------------------------------


def existing_files(folder: Path) -> list[str]:
    """Return the sorted names of the key files in a directory."""
    if not folder.is_dir():
        return []
    names = (path.name for path in folder.iterdir())
    return sorted(name for name in names if name == PUBLIC_FILE or name.endswith(KEY_SUFFIX))


def dealt_files(folder: Path) -> list[str]:
    """Like `existing_files`, without the keys that members made for themselves."""
    own = set(map(key_file, own_key_names(folder)))
    return [name for name in existing_files(folder) if name not in own]


def write_keys(folder: Path, dealt: Mapping[str, Keys], *, replace: bool = False) -> list[Path]:
    """
    Write the keys of a swarm, each file atomically.

    :param dealt: the result of `dealing.deal`.
    :param replace: whether to overwrite existing keys.
    :returns: the files written, `public.yaml` first.
    :raises KeysError: keys already exist, or the directory is not writable.
    :raises ValueError: a robot name is not a valid file name, or there is nothing to write.
    """
    if not dealt:
        raise ValueError('there are no keys to write')
    public = next(iter(dealt.values())).public
    assert public is not None
    texts = {key_file(robot): _key_text(keys) for robot, keys in sorted(dealt.items())}
    texts[PUBLIC_FILE] = _public_text(public)
    try:
        there = dealt_files(folder)
        if there and not replace:
            shown = ', '.join(there[:5]) + (', ...' if len(there) > 5 else '')
            raise KeysError(
                folder,
                f'holds keys already ({shown}). Robots with these keys reject robots with new '
                'ones: to replace the keys of all, add --force; to keep these, specify another '
                'directory with --out. A new robot needs neither: run `swarm keys FILE --own '
                'NAME` on it',
            )
        _make_folder(folder)
        for name, text in texts.items():
            mode = _PUBLIC_MODE if name == PUBLIC_FILE else _KEY_MODE
            _write(folder / name, text, mode)
    except OSError as error:
        raise KeysError(error.filename or folder, f'cannot be written: {error.strerror}') from error
    return [folder / PUBLIC_FILE, *(folder / key_file(robot) for robot in sorted(dealt))]


def write_own_key(folder: Path, swarm: str, name: str, signing_key: bytes) -> Path:
    """
    Write the key that a member made for itself, replacing an existing one.

    :raises KeysError: the directory is not writable.
    :raises ValueError: the name is not a valid file name.
    """
    path = folder / key_file(name)
    lines = [
        f'# Secret key of {json.dumps(name)}, made by `swarm keys`. Keep it on this machine,',
        '# readable by its user alone (mode 0600).',
        f'version: {VERSION}',
        f'swarm: {_quoted(swarm)}',
        f'name: {_quoted(name)}',
        f"signing_key: '{signing_key.hex()}'",
    ]
    try:
        _make_folder(folder)
        _write(path, '\n'.join(lines) + '\n', _KEY_MODE)
    except OSError as error:
        raise KeysError(error.filename or folder, f'cannot be written: {error.strerror}') from error
    return path


def _make_folder(folder: Path) -> None:
    missing = [each for each in (folder, *folder.parents) if not each.exists()]
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    for each in reversed(missing):
        chown_to_directory_owner(each)
    if missing:
        # The directory is usually beside a swarm.yaml that is under version control.
        _write(folder / '.gitignore', f'*{KEY_SUFFIX}\n', _PUBLIC_MODE)


def _write(path: Path, text: str, mode: int) -> None:
    with atomic_write(path, mode=mode) as file:
        file.write(text.encode())
        chown_to_directory_owner(Path(file.name), like=path)


def _public_text(public: PublicKeys) -> str:
    lines = [
        f'# Public keys of the swarm {json.dumps(public.swarm)}, made by `swarm keys`.',
        '# Every robot of it needs this file, unchanged. Nothing in it is secret.',
        f'version: {VERSION}',
        f'swarm: {_quoted(public.swarm)}',
        'robots:',
        *(f"  {_quoted(robot)}: '{key.hex()}'" for robot, key in sorted(public.robots.items())),
        *([f"{OPERATOR}: '{public.operator.hex()}'"] if public.operator else []),
        'coin:',
        f'  faults_max: {public.faults_max}',
        '  commitments:',
        *(f"  - '{point.hex()}'" for point in public.commitments),
    ]
    return '\n'.join(lines) + '\n'


def _key_text(keys: Keys) -> str:
    assert keys.public is not None and keys.coin_share is not None
    lines = [
        f'# Secret keys of robot {json.dumps(keys.robot)}, made by `swarm keys`. For this robot',
        '# alone, readable by its user alone (mode 0600). Whoever has it can speak as the robot.',
        f'version: {VERSION}',
        f'swarm: {_quoted(keys.public.swarm)}',
        f'robot: {_quoted(keys.robot)}',
        f"public: '{keys.public.digest.hex()}'",
        f"signing_key: '{keys.signing_key.hex()}'",
        f"coin_share: '{curve.scalar_bytes(keys.coin_share).hex()}'",
    ]
    return '\n'.join(lines) + '\n'


def _quoted(text: str) -> str:
    """Quote a string for YAML, using JSON syntax, so that names like `no` remain strings."""
    return json.dumps(text, ensure_ascii=False)
