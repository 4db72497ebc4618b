"""Tests that instances keep their guarantees and terminate under random faults."""

from agreement_storm import storm
from swarm_testing.seeds import seeds


@seeds(300)
def test_agreement_is_safe_and_live_under_random_faults(seed: int) -> None:
    storm(seed)
