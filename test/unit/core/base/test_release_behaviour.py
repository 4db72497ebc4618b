"""The table of the releases is complete, and `format_max` changes only what depends on a format."""

from dataclasses import asdict

import pytest

from swarm_consensus.core.base.behaviour import CURRENT, RELEASE_0_2, behaviour_of
from swarm_consensus.core.runtime.formats import NEWEST_FORMAT


def disabled(behaviour):
    return {name for name, value in asdict(behaviour).items() if value is False}


def test_every_difference_is_on_now_and_off_in_the_oldest_release():
    assert not disabled(behaviour_of(NEWEST_FORMAT).limited_to(NEWEST_FORMAT))
    assert disabled(RELEASE_0_2) == asdict(CURRENT).keys() - {'release', 'newest_format'}


@pytest.mark.parametrize(
    ('newest_format', 'release'), [(12, '0.2.0'), (17, '0.3.0'), (24, '0.4.0'), (28, '0.5.0')]
)
def test_recorded_format_selects_its_release(newest_format, release):
    behaviour = behaviour_of(newest_format)
    assert behaviour.release == release
    assert behaviour.limited_to(newest_format) == behaviour


def test_format_max_does_not_bring_back_an_earlier_release():
    assert disabled(CURRENT.limited_to(24)) == {'replans_quickly', 'encodes_state_in_steps'}
