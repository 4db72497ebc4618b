"""Files past the stated sizes are refused before they take much memory."""

import io
import zipfile

import numpy as np
import pytest

from swarm_consensus.operations.calibration import limits
from swarm_consensus.operations.calibration.archives import read_arrays
from swarm_consensus.operations.calibration.data_sets.things import read_annotations
from swarm_consensus.operations.calibration.examples import CalibrationError
from swarm_consensus.operations.calibration.label_names import LabelMatcher
from swarm_consensus.operations.calibration.tables import read_table
from swarm_consensus.operations.calibration.visits import read_periods


@pytest.mark.parametrize(
    ('columns', 'row', 'rows', 'unit'),
    [
        (30_000, '1,2\n', 1, '25,000 columns'),
        (20_000, '1,2\n', 300, '5,000,000 cells'),
        (0, ',' * 5000 + '\n', 1001, '5,000,000 cells'),
        (0, '\r', 2**20 + 1, '1,048,576 lines'),
        (0, '1,2\n', 5001, '5,000 periods'),
    ],
    ids=['wide', 'short rows', 'empty cells', 'long', 'periods'],
)
def test_large_table_is_refused(columns, row, rows, unit, tmp_path):
    path = tmp_path / 'table.csv'
    path.write_text('start,end' + ',x' * columns + '\n' + row * rows)
    with pytest.raises(CalibrationError, match=f'too large: it has more than {unit}'):
        read_periods(path, LabelMatcher(('absent', 'present'), 'refuse', print), print)


@pytest.mark.parametrize(
    ('name', 'bytes_max', 'read'),
    [
        ('a.csv', limits.TABLE_BYTES_MAX, lambda path: read_table(path, ('file', 'label'))),
        ('a.npz', limits.ARCHIVE_BYTES_MAX, lambda path: read_arrays(path, {})),
        ('a.json', limits.COCO_BYTES_MAX, lambda path: read_annotations(path, None, print)),
        ('a.xml', limits.ANNOTATION_BYTES_MAX, lambda x: read_annotations(x.parent, None, print)),
    ],
)
def test_large_file_is_refused_by_its_size(name, bytes_max, read, tmp_path):
    with (tmp_path / name).open('wb') as sparse:
        sparse.truncate(bytes_max + 1)
    with pytest.raises(CalibrationError, match=f'more than {bytes_max:,} bytes'):
        read(tmp_path / name)


def test_archive_is_judged_by_the_decompressed_size_of_the_wanted_arrays(tmp_path, monkeypatch):
    monkeypatch.setattr('swarm_consensus.operations.calibration.archives.ARCHIVE_BYTES_MAX', 9000)
    path = tmp_path / 'a.npz'
    np.savez_compressed(path, small=np.zeros(100), large=np.zeros(2000))
    assert read_arrays(path, {'small': 100, 'other': 1}).keys() == {'small'}
    with pytest.raises(CalibrationError, match='more than 99 items in `small`'):
        read_arrays(path, {'small': 99})
    with pytest.raises(CalibrationError, match='9,000 bytes after decompression'):
        read_arrays(path, {'large': 2000})


@pytest.mark.parametrize('shape', [(10**13,), (-1, 2), (0, 10**30)])
def test_array_that_only_claims_a_shape_is_refused(shape, tmp_path):
    header = io.BytesIO()
    fields = {'descr': '<f8', 'fortran_order': False, 'shape': shape}
    np.lib.format.write_array_header_1_0(header, fields)
    with zipfile.ZipFile(tmp_path / 'a.npz', 'w') as archive:
        archive.writestr('logits.npy', header.getvalue())
    with pytest.raises(CalibrationError, match=r'does not have the data|too large'):
        read_arrays(tmp_path / 'a.npz', {'logits': limits.NUMBERS_MAX})
