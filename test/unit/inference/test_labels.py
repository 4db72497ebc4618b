"""Tests of label files."""

from swarm_consensus.inference.label_files import read_label_file


def test_the_case_of_the_json_suffix_is_ignored(tmp_path):
    path = tmp_path / 'LABELS.JSON'
    path.write_text('["stop", "go"]')
    assert read_label_file(path) == ['stop', 'go']
