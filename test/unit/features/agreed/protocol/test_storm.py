"""Tests that instances keep their guarantees and terminate under random faults."""

from agreement_storm import storm
from swarm_testing.seeds import seeds


@seeds(300)
def test_the_promise_holds_in_bad_weather(seed: int) -> None:
    storm(seed)
