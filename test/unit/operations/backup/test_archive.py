"""An archive that is damaged, foreign or hostile is refused before anything is written."""

from __future__ import annotations

import hashlib
import io
from random import Random
import tarfile

import msgspec
import pytest
from swarm_testing.archives import backed_up, write_swarm_file
from swarm_testing.commands import swarm
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.features.admin.backup.part import tar_padding
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.operations.backup.archive import (
    HEAD,
    INDEX_NAME,
    TRAILER_BYTES,
    Archive,
    BackupError,
    new_archive,
    seal,
    tar_member,
)

SEGMENT = f'streams/orders/{0:020}.mcap'


@pytest.fixture(scope='module')
def sound(tmp_path_factory) -> bytes:
    directory = tmp_path_factory.mktemp('sound')
    (directory / 'old' / 'r2' / SEGMENT).parent.mkdir(parents=True)
    (directory / 'old' / 'r2' / SEGMENT).write_bytes(Random(0).randbytes(3000))
    robots = VirtualSwarm()
    robots.change(robots.elect(), Put('goal', b'dock'))
    robots.run(0.5)
    return backed_up(robots, directory).read_bytes()


def refusal(data: bytes, directory) -> str:
    """Return the error of `swarm restore`, which must write nothing."""
    file = write_swarm_file(directory, ['r1', 'r2', 'r3'])
    (directory / 'given.tar').write_bytes(data)
    before = set(directory.rglob('*'))
    code, _, errors = swarm('restore', str(directory / 'given.tar'), '--swarm-file', str(file))
    assert code == 1 and 'is refused' in errors
    assert set(directory.rglob('*')) == before
    return errors


def sealed(content: bytes) -> bytes:
    file = io.BytesIO(content)
    seal(file)
    return file.getvalue()


def with_member(sound: bytes, member: tarfile.TarInfo) -> bytes:
    """Return an archive with a valid checksum, whose last part has a further member."""
    with tarfile.open(fileobj=io.BytesIO(sound)) as tar:
        end = tar.getmember(INDEX_NAME).offset
        index = msgspec.json.decode(tar.extractfile(INDEX_NAME).read())
    added = member.tobuf(tarfile.PAX_FORMAT) + bytes(member.size) + tar_padding(member.size)
    index['parts'][-1]['size'] += len(added)
    return sealed(sound[:end] + added + tar_member(INDEX_NAME, msgspec.json.encode(index)))


def test_standard_tools_can_list_and_verify_an_archive(sound):
    with tarfile.open(fileobj=io.BytesIO(sound)) as tar:
        assert tar.getnames() == [
            *('format', 'robots/r1/records', 'robots/r1/state', f'robots/r2/files/{SEGMENT}'),
            *('robots/r2/records', 'robots/r3/records', 'backup.json', 'SHA256'),
        ]
        checksum = tar.extractfile('SHA256').read().decode().strip()
    assert checksum == hashlib.sha256(sound[:-2048]).hexdigest()
    assert Archive(io.BytesIO(sound)).state().keyvalue.get('goal').value == b'dock'


def damaged(data: bytes, random: Random) -> bytes:
    at, size = random.randrange(len(data)), random.choice((1, 7, 512, 1024))
    return random.choice(
        (
            data[:at] + bytes([data[at] ^ 1 << random.randrange(8)]) + data[at + 1 :],
            data[:at],
            data[: at // 512 * 512],
            data[:at] + data[at + size :],
            data[:at] + random.randbytes(size) + data[at:],
            data + bytes(size),
        )
    )


@seeds(40)
def test_corrupt_archive_is_rejected(sound, tmp_path, seed):
    random = Random(seed)
    refusal(damaged(sound, random), tmp_path)
    for _ in range(100):
        with pytest.raises(BackupError):
            Archive(io.BytesIO(damaged(sound, random)))


@seeds(40)
def test_invalid_content_under_a_valid_checksum_raises_only_the_documented_error(sound, seed):
    random = Random(seed)
    for _ in range(30):
        try:
            Archive(io.BytesIO(sealed(damaged(sound[:-TRAILER_BYTES], random))))
        except BackupError as error:
            assert str(error)


@seeds(40)
def test_path_traversal_in_an_archive_is_rejected(sound, tmp_path, seed):
    random = Random(seed)
    steps = f'robots/r3/files/{SEGMENT}'.split('/')
    steps.insert(random.randrange(len(steps) + 1), random.choice(('..', '../..', '', '.', 'a\n')))
    assert 'does not belong' in refusal(
        with_member(sound, tarfile.TarInfo('/'.join(steps))), tmp_path
    )


@pytest.mark.parametrize(
    ('name', 'kind'),
    [
        ('robots/r3/files/log.sqlite', tarfile.REGTYPE),
        ('robots/r1/files/objects.json', tarfile.REGTYPE),
        ('robots/r3/records', tarfile.REGTYPE),
        ('robots/r3/state', tarfile.REGTYPE),
        ('robots/r3/files/objects.json', tarfile.SYMTYPE),
        ('robots/r3/files/objects.json', tarfile.LNKTYPE),
        ('robots/r3/files/objects.json', tarfile.FIFOTYPE),
    ],
)
def test_only_known_regular_files_are_accepted(sound, tmp_path, name, kind):
    Archive(io.BytesIO(with_member(sound, tarfile.TarInfo('robots/r3/files/objects.json'))))
    member = tarfile.TarInfo(name)
    member.type, member.linkname = kind, '' if kind == tarfile.REGTYPE else '../swarm.yaml'
    assert 'does not belong' in refusal(with_member(sound, member), tmp_path)


@pytest.mark.parametrize(
    ('data', 'cause'),
    [
        (b'', 'not an archive'),
        (b'swarm: zoo\n', 'not an archive'),
        (tar_member('meta.json', b'{}') + bytes(1024), 'not an archive'),
        (tar_member('format', b'swarm_consensus backup 2\n'), 'has version 2'),
        (HEAD[:700], 'truncated'),
        (sealed(HEAD), 'invalid content'),
    ],
    ids=range(6),
)
def test_non_backup_file_is_rejected_with_the_cause(tmp_path, data, cause):
    assert cause in refusal(data, tmp_path)


def test_negative_member_size_is_rejected(tmp_path):
    member = tarfile.TarInfo('robots/r1/records')
    member.size = -512
    assert 'invalid content' in refusal(sealed(HEAD + member.tobuf(tarfile.GNU_FORMAT)), tmp_path)


def test_a_failed_backup_leaves_the_earlier_archive_and_nothing_else(tmp_path):
    path = tmp_path / 'backup.tar'
    with new_archive(path):
        assert not path.exists()
    assert path.stat().st_mode & 0o777 == 0o600
    with pytest.raises(KeyboardInterrupt), new_archive(path) as file:
        file.write(b'more')
        raise KeyboardInterrupt
    assert list(tmp_path.iterdir()) == [path] and path.read_bytes() == HEAD
