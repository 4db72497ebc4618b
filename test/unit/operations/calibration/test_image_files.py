"""Directories and tables are read as people have them."""

import pytest

from swarm_consensus.operations.calibration.examples import UNKNOWN, CalibrationError
from swarm_consensus.operations.calibration.image_files import find_things
from swarm_consensus.operations.calibration.label_names import LabelMatcher


def things_in(directory, files, table=None, other_labels='refuse', single_views=False):
    """Return each thing's label and number of views. Files with the same name are copies."""
    for name in files:
        file = directory / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(file.name)
    path = None
    if table is not None:
        path = directory / 'truth.csv'
        path.write_bytes(table)
    matcher = LabelMatcher(['sour cream', 'café', 'tench, Tinca tinca'], other_labels, print)
    things = find_things(directory, path, matcher, print, single_views=single_views)
    return sorted((thing.truth, len(thing.files)) for thing in things)


def test_directories_give_labels_and_views(tmp_path, capsys):
    images = ['Sour_Cream/a.JPG', 'cafe\u0301/1/b.png', 'cafe\u0301/1/c.png', '_Unknown/d.jpeg']
    others = ['tench/e.HEIC', 'tench/._a.jpg', '__MACOSX/f.jpg', 'doc/x.txt', 'Sour_Cream/z/a.JPG']
    (tmp_path / 'loop').symlink_to(tmp_path)
    assert things_in(tmp_path, images + others) == [(UNKNOWN, 1), (0, 1), (1, 2)]
    output = capsys.readouterr().out
    assert 'JPEG): e.HEIC' in output
    assert 'copies of other images: a.JPG' in output
    assert len(things_in(tmp_path, [], single_views=True)) == 4


def test_label_that_the_subject_lacks_is_named(tmp_path):
    files = ['tench/a.jpg', 'sour creme/b.jpg']
    with pytest.raises(CalibrationError, match='"sour creme"; did you mean "sour cream"'):
        things_in(tmp_path, files)
    assert things_in(tmp_path, files, other_labels='skip') == [(2, 1)]
    assert things_in(tmp_path, files, other_labels='unknown') == [(UNKNOWN, 1), (2, 1)]


@pytest.mark.parametrize(
    ('encoding', 'delimiter'), [('utf-8-sig', ','), ('utf-8', ';'), ('utf-8', '\t')]
)
def test_table_of_a_spreadsheet(tmp_path, encoding, delimiter):
    rows = ['Photos,,', 'File Name,Label,Thing', r'C:\x\A.JPG,Café ,1', ',,', 'b,café,1', 'c,tench']
    table = '\r\n'.join(rows).replace(',', delimiter).encode(encoding)
    assert things_in(tmp_path, ['x/a.jpg', 'y/a.jpg', 'b.jpg', 'c.png'], table) == [(1, 2), (2, 1)]


@pytest.mark.parametrize(
    ('table', 'message'),
    [
        (b'x/a.jpg,tench', 'header has the columns `file,label`'),
        (b'file,label\na.jpg,tench', 'truth.csv:2: "a.jpg" can mean'),
        (b'file,label\nx/a.jpg,tench\nx/a.jpg,unknown', 'truth.csv:3: .* "tench" above'),
        (b'file,label\nx/a.jpg,tench, Tinca tinca', '3 cells for 2 columns'),
        (b'file,label\n', 'column "label" of the table is empty'),
        (b'PK\x03\x04\x14\x00', 'truth.csv:1: not UTF-8 text; .* as "CSV UTF-8"'),
        ('file;label\r\nb.jpg;café'.encode('cp1252'), 'truth.csv:2: not UTF-8 text; save the file'),
        ('file\tlabel\r\n'.encode('utf-16'), 'truth.csv:1: not UTF-8 text; save the file'),
    ],
)
def test_invalid_table_is_refused(tmp_path, table, message):
    with pytest.raises(CalibrationError, match=message):
        things_in(tmp_path, ['x/a.jpg', 'y/a.jpg'], table)
