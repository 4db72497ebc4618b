"""The models of a process keep their CPU budget together, and share it fairly."""

from types import SimpleNamespace

import pytest
from swarm_testing.finding_codes import produces

from swarm_consensus.inference.node.cpu import model_runs
from swarm_consensus.inference.node.cpu.budget import SAVED_S_MAX, CpuBudget
from swarm_consensus.inference.node.cpu.model_runs import ModelRuns

CORES = 0.5
DURATION_S = 200.0


def rates_hz(*costs_s, camera_hz=30.0):
    """Return the runs a second of nodes with these CPU times for a run."""
    budget = CpuBudget()
    ends_s = list(costs_s)
    runs = [0] * len(costs_s)
    while (now_s := min(ends_s)) < DURATION_S:
        node = ends_s.index(now_s)
        runs[node] += 1
        allowed_s = budget.charge(node, costs_s[node], CORES, now_s)
        frame_s = now_s - costs_s[node] + 1 / camera_hz
        ends_s[node] = max(allowed_s, frame_s, now_s) + costs_s[node]
    return [count / DURATION_S for count in runs]


@pytest.mark.parametrize('costs_s', [(0.1,), (0.1,) * 4, (0.4, 0.05), (0.3, 0.3, 0.001)])
def test_busy_models_use_the_budget_and_no_more(costs_s):
    used = sum(rate * cost for rate, cost in zip(rates_hz(*costs_s), costs_s, strict=True))
    assert used == pytest.approx(CORES, rel=0.03)


def test_cameras_take_turns():
    assert rates_hz(0.1, 0.1, 0.1, 0.1) == pytest.approx([1.25] * 4, rel=0.05)


def test_expensive_model_does_not_slow_a_cheap_one():
    assert rates_hz(1.0, 0.001)[1] == pytest.approx(30, rel=0.01)


def test_change_after_a_rest_is_followed_at_full_rate():
    budget = CpuBudget()
    held = [budget.charge('a', 0.1, CORES, 1000.0) > 1000.0 for _ in range(12)]
    assert held.index(True) == pytest.approx(SAVED_S_MAX * CORES / 0.1, abs=1)


@produces('models-over-budget')
def test_budget_that_makes_a_subject_too_slow_is_reported(monkeypatch):
    clock = SimpleNamespace(now_s=100.0, cpu_s=0.0)
    clock.monotonic = lambda: clock.now_s
    clock.thread_time = lambda: clock.cpu_s
    monkeypatch.setattr(model_runs, 'time', clock)
    monkeypatch.setattr(model_runs, 'usable_cores', lambda: 1)
    monkeypatch.setattr(model_runs, 'PROCESS_BUDGET', CpuBudget())

    def hold_until(time_s):
        clock.now_s = max(clock.now_s, time_s)

    runs = ModelRuns(None, hold_until)
    runs.apply_parameters({'cpu_share': 0.2, 'rate_min': 2.0, 'subject_from': 'fixed'})

    def finding_with(run_s):
        for _ in range(30):
            with runs.charged():
                clock.now_s += run_s
                clock.cpu_s += run_s
        return runs.finding()

    assert finding_with(run_s=0.15) is None
    assert 'one run in 2.5 s' in finding_with(run_s=0.5).text
    clock.now_s += model_runs.FINDING_S
    assert runs.finding() is None
