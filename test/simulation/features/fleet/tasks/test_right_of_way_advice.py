"""`swarm sim` advises on right of way only what runs both ways have shown."""

from __future__ import annotations

import re

import pytest
from swarm_testing.small_rooms import ROOMS

from swarm_consensus.cli.main import main
from swarm_consensus.simulation.fleet.advice import RunFigures, comparison_lines

SWITCH_ON = 'set `site.right_of_way: true`'


def figures(right_of_way, done, contacts=0, robots=3, blocked_share=0.0):
    return RunFigures(right_of_way, robots, done, 0, contacts, blocked_share)


@pytest.mark.parametrize(
    ('own', 'other', 'text'),
    [
        (figures(False, 0), figures(True, 14), f'block each other; {SWITCH_ON}'),
        (figures(False, 21, contacts=1), figures(True, 8), f'touch each other; {SWITCH_ON}'),
        (figures(True, 14), figures(False, 0), 'keep right of way'),
        (figures(True, 8), figures(False, 21, contacts=1), 'keep right of way'),
        (figures(False, 21), figures(True, 8), 'costs 13 of 21 tasks'),
        (figures(True, 8), figures(False, 21), 'only their own sensors keep robots apart'),
        (figures(False, 19), figures(True, 17), 'within the noise'),
        (figures(False, 0), figures(True, 2), 'within the noise'),
        (figures(False, 0), figures(True, 14, contacts=1), 'touched with right of way'),
    ],
)
def test_advice_follows_from_both_runs(own, other, text):
    report = '\n'.join(comparison_lines(own, other))
    assert text in report
    assert (SWITCH_ON in report) == (SWITCH_ON in text)


def test_second_run_needs_robots_that_hinder_each_other():
    assert figures(True, 9, blocked_share=0.3).invites_comparison
    assert figures(False, 9, contacts=1).invites_comparison
    assert not figures(True, 9, blocked_share=0.1).invites_comparison
    assert not figures(True, 9, robots=1, blocked_share=0.3).invites_comparison


@pytest.mark.slow
@pytest.mark.soak
def test_small_room_is_run_both_ways_and_not_told_to_switch(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv('XDG_CACHE_HOME', str(tmp_path))
    file = ROOMS['two tables'].write(tmp_path, right_of_way=False)
    assert main(['sim', str(file), '--seconds', '90']) == 0
    report = capsys.readouterr().out
    (done,) = re.findall(r'^tasks +(\d+) done', report, re.MULTILINE)
    assert f'without right of way: {done} done' in report
    assert re.search(r'with right of way: +[1-9]\d* done, 0 failed, 0 contacts', report)
    assert SWITCH_ON not in report
