"""The clock of `keep` that all levels share."""

from swarm_consensus.core.decide.idle_times import IdleTimes


def test_late_report_of_an_older_use_does_not_age_an_instance():
    times = IdleTimes()
    times.record_use('a', 50)
    times.record_use('a', 20)
    assert times.idle_ns('a', 60) == 10


def test_only_instances_with_keep_expire_and_each_use_restarts_it():
    times = IdleTimes()
    times.record_use('untimed', 0)
    times.record_use('a', 0, keep_ns=10)
    times.record_use('a', 5, keep_ns=10)
    assert times.take_expired(14) == []
    assert times.take_expired(15) == ['a']
    assert (times.last_use_ns('a'), times.last_use_ns('untimed')) == (None, 0)


def test_full_table_drops_the_least_recently_used_instance_with_its_timer():
    times = IdleTimes(count_max=2)
    for now_ns, subject in enumerate('abac'):
        times.record_use(subject, now_ns, keep_ns=10)
    assert times.take_expired(100) == ['a', 'c']
