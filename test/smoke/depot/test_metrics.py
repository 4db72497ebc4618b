"""Metrics: each robot serves a page for Prometheus, and probes of its health."""

from __future__ import annotations

from swarm_testing.monitoring import get, samples
from swarm_testing.polling import wait_until

DECISIONS = 'decisions_total{committed,decided}'


async def test_a_robot_is_healthy_and_counts_decisions(robot_2, metrics_port):
    def scrape() -> dict[str, float]:
        return samples(get(metrics_port, '/metrics')[1])

    wait_until(lambda: get(metrics_port, '/healthz') == (200, 'ok\n'))
    assert get(metrics_port, '/livez')[0] == 200
    before = scrape().get(DECISIONS, 0)
    assert (await robot_2.propose('counted', 'yes')).answered
    wait_until(lambda: scrape().get(DECISIONS, 0) > before)
    wait_until(lambda: scrape()['has_quorum'] == 1)
