"""On real robots, clients and views show the age of the evidence, its expiry and its return."""

from __future__ import annotations

import asyncio
from contextlib import ExitStack, closing, contextmanager
from itertools import groupby
import json
import os
import re
import sys
import threading
import time
from types import SimpleNamespace

import pytest
from swarm_testing.browser import console_page, keep_screenshot
from swarm_testing.commands import swarm
from swarm_testing.dashboard import Served
from swarm_testing.http_api import Api
from swarm_testing.keyed_swarm import OPERATOR, write_keys_section
from swarm_testing.monitoring import free_ports, get, samples
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until, wait_until
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.cli import decide
from swarm_consensus.client import AsyncioSwarmClient
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.answers.present_answers import REPEAT_PERIOD_NS
from swarm_consensus.core.ros.processes.domains import reserve_domain_id
from swarm_consensus.features.agents.assistant.tools import SwarmTools
from swarm_consensus.msg import PresentAnswers

LEVELS = ('agreed', 'committed', 'fused')
ROBOTS = ['r1', 'r2']
EXPIRY_S = 3.0
POLICY = f'labels: [cat, dog, fox], confidence: 0.8, deadline: 60.0, expires_after: {EXPIRY_S}'
FILE = """
swarm: live
robots: [{{name: r1, consensus: {{metrics_port: {port}}}}}, r2]
network: {{link: private, domain_id: {domain}}}
consensus: {{election_ticks: 100, agreed_faults: crash}}
subjects:
"""
SWARM = [sys.executable, '-m', 'swarm_consensus.cli.main']
AT = '--robot', 'r1', '--timeout', str(WAIT_S)


@pytest.fixture(scope='module')
def site(tmp_path_factory):
    """Two robots with one subject for each level."""
    directory = tmp_path_factory.mktemp('live')
    port = free_ports()
    with shared_processes(directory) as group:
        text = FILE.format(domain=os.environ['ROS_DOMAIN_ID'], port=port)
        text += ''.join(f'  {level}: {{level: {level}, {POLICY}}}\n' for level in LEVELS)
        text += write_keys_section(directory, 'live', ROBOTS)
        robots = RobotProcesses.from_text(group, directory, text)
        robots.start_all()
        with SwarmProbe(ROBOTS) as probe:
            probe.wait_until_ready()
            file = str(directory / 'swarm.yaml')
            yield SimpleNamespace(group=group, robots=robots, probe=probe, port=port, file=file)


@contextmanager
def cameras(probe, subjects, label='cat', probability=0.9):
    """All robots see the same label."""
    covered = threading.Event()

    def publish():
        while not covered.wait(0.1):
            for robot in ROBOTS:
                for subject in subjects:
                    probe.believe(robot, label, subject, probability=probability)

    thread = threading.Thread(target=publish)
    thread.start()
    try:
        yield
    finally:
        covered.set()
        thread.join()


def test_subscribers_and_records_follow_an_expiry_and_a_return(site):
    subjects = [f'{level}/watched' for level in LEVELS]
    told = {(past, subject): [] for past in (None, True, False) for subject in subjects}

    async def follow(client, past):
        async for decision in client.decisions(past=past):
            told.get((past, decision.subject), []).append(decision)

    async def all_end_on(choice):
        await until(told.values, lambda topics: all(x and x[-1].choice == choice for x in topics))

    async def scenario():
        async with AsyncioSwarmClient('r1') as client, asyncio.timeout(2 * WAIT_S):
            await client.status(timeout=WAIT_S)
            watches = [asyncio.create_task(follow(client, past)) for past in (None, True, False)]
            await client.read_log(timeout=WAIT_S)
            for _ in range(2):
                with cameras(site.probe, subjects):
                    await all_end_on('cat')
                await all_end_on('')
            for watch in watches:
                watch.cancel()
            for subject in subjects:
                late = await anext(client.decisions(subject))
                assert late.expired and late.oldest_age_s >= EXPIRY_S
            listed = (await SwarmTools(client).read_decisions())['decisions']
            statuses = {entry['subject']: entry['status'] for entry in listed}
            assert all(statuses[subject].startswith('NOT DECIDED') for subject in subjects)
            return [record.value for record in (await client.log.read('decisions')).records]

    before = samples(get(site.port, '/metrics')[1])
    logged = asyncio.run(scenario())
    after = samples(get(site.port, '/metrics')[1])
    for subject in subjects:
        told['log', subject] = [x for x in logged if x.subject == subject and x.revision]
    for key, decisions in told.items():
        choices = [choice for choice, _ in groupby(decision.choice for decision in decisions)]
        assert choices == ['cat', '', 'cat', ''], key
    for level in ('agreed', 'committed'):
        assert [decision.revision for decision in told[None, f'{level}/watched']] == 4 * [1]
        counts = {
            f'decisions_total{{{level},decided}}': 1,
            f'decision_latency_seconds_count{{{level}}}': 1,
            f'decision_expiries_total{{{level}}}': 2,
        }
        assert {name: after[name] - before[name] for name in counts} == counts


def test_program_waits_while_its_robot_is_frozen_or_dead_and_follows_again(site):
    subjects = [f'{level}/frozen' for level in LEVELS]
    held = {}

    async def follow(client):
        async for decision in client.decisions():
            held[decision.subject] = decision.choice

    async def all_end_on(choice):
        await until(held.copy, lambda now: all(now.get(each) == choice for each in subjects))

    async def scenario():
        async with AsyncioSwarmClient('r1') as client:
            await client.propose('mode', 'night', timeout=WAIT_S)
            watch = asyncio.create_task(follow(client))
            with cameras(site.probe, subjects):
                await all_end_on('cat')
                site.robots['r1'].suspend()
                try:
                    await all_end_on('')
                finally:
                    site.robots['r1'].resume()
                await all_end_on('cat')
                site.robots.kill(['r1'])
                await all_end_on('')
                await asyncio.to_thread(site.robots.start, 'r1')
                await all_end_on('cat')
            assert held['mode'] == 'night'
            watch.cancel()

    asyncio.run(scenario())


def test_why_prints_the_expiry_of_an_answer_that_ends_during_the_search(site, monkeypatch):
    subject = 'committed/explained'
    explain = decide._explain

    async def explain_until_expired(client, *arguments):
        why = await explain(client, *arguments)
        seeing.close()
        async with asyncio.timeout(WAIT_S):
            while not (await client.read(subject, timeout=WAIT_S)).decision.expired:
                await asyncio.sleep(0.1)
        return why

    monkeypatch.setattr(decide, '_explain', explain_until_expired)
    with ExitStack() as seeing:
        seeing.enter_context(cameras(site.probe, [subject]))
        code, out, error = swarm('decide', subject, '--why', *AT)
    assert (code, out) == (1, '')
    assert f'{subject}: UNDECIDED: ' in error and 'The evidence that last supported it' in error


@pytest.mark.parametrize(('label', 'is_explained'), [('cat', True), ('dog', False)])
def test_why_explains_a_revised_answer_only_if_it_is_the_same(
    site, monkeypatch, label, is_explained
):
    subject = f'fused/then_{label}'
    explain = decide._explain

    async def explain_until_revised(client, arguments, decision):
        why = await explain(client, arguments, decision)
        seeing.close()
        seeing.enter_context(cameras(site.probe, [subject], label, 0.999))
        async with asyncio.timeout(WAIT_S):
            while not is_revised((await client.read(subject, timeout=WAIT_S)).decision):
                await asyncio.sleep(0.1)
        return why

    def is_revised(decision):
        return decision.choice == label and decision.confidence > 0.99

    monkeypatch.setattr(decide, '_explain', explain_until_revised)
    with ExitStack() as seeing:
        seeing.enter_context(cameras(site.probe, [subject]))
        code, out, error = swarm('decide', subject, '--why', *AT)
    assert code == 0 and out.startswith(f'{subject}: DECIDED {label} ')
    assert ('The evidence that' in out, 'ask again' in error) == (is_explained, not is_explained)


def test_plain_subscriber_gets_repeats_that_say_how_long_they_are_valid(site):
    messages = []
    node = site.probe.node
    subscription = node.create_subscription(PresentAnswers, '/r1/answers', messages.append, 100)

    def repeats():
        answers = [each for message in list(messages) for each in message.answers]
        return [x for x in answers if x.decision.subject == 'fused/plain' and not x.is_new]

    with cameras(site.probe, ['fused/plain']):
        answer = site.probe.wait_for(
            lambda: next((x for x in repeats() if x.decision.choice), None)
        )
    node.destroy_subscription(subscription)
    assert answer.valid_for == pytest.approx(EXPIRY_S - answer.decision.oldest_age, abs=1e-3)
    assert PresentAnswers.PERIOD * SECOND == REPEAT_PERIOD_NS


@pytest.fixture
def laptop(site, monkeypatch):
    """A process group that reaches the robots only through a station."""
    with reserve_domain_id() as domain:
        command = [*SWARM, 'station', site.file, '--name', OPERATOR, '--domain', str(domain)]
        station = site.group.start(command, 'station')
        station.wait_for_output('mirrors r1, r2')
        monkeypatch.setenv('ROS_DOMAIN_ID', str(domain))
        group = ProcessGroup(dict(os.environ))
        yield group
        group.end()
        print(group.report())
        assert station.interrupt() == 0


def test_http_stream_behind_a_station_follows_an_answer_and_its_expiry(site, laptop):
    with Api(Served(laptop, None).url) as api:
        api.wait_until_ready()
        with closing(api.events(path='answers/committed%2Fstreamed')) as events:
            answers = (event['data'] for event in events if event['event'] == 'answer')
            with cameras(site.probe, ['committed/streamed']):
                assert next(answers)['choice'] == 'cat'
            assert next(answers)['expired']


@pytest.mark.soak
def test_views_behind_a_station_show_the_present_age_and_the_expiry(site, laptop):
    served = Served(laptop, None)
    with cameras(site.probe, LEVELS):
        why = swarm('decide', 'committed', '--why', *AT)[1]
        assert re.search(r'The evidence that last supported it is [\d.]+ s old', why)
    with console_page(served.url, 'decisions') as page, Api(served.url) as api:

        def all_rows_match(pattern):
            rows = [page.locator(f'.evidence-answers tr[data-key={level}]') for level in LEVELS]
            return all(re.search(pattern, ''.join(row.all_inner_texts())) for row in rows)

        with cameras(site.probe, LEVELS):
            wait_until(lambda: all_rows_match('cat'))
            # The evidence of the published decisions is now older than the age that must be shown.
            time.sleep(EXPIRY_S)
            wait_until(lambda: all_rows_match(r'decided\s+[12] s old'))
            keep_screenshot(page, 'answers_supported')
            for level in LEVELS:
                answer = api.read(f'decisions/{level}')
                assert answer['oldest_age_s'] > 0.0 and not answer['expired']
        wait_until(lambda: all_rows_match(r'expired\s+undecided\s+\d+ s old'))
        page.press('.evidence-answers tr[data-key=committed] a', 'Enter')
        page.wait_for_selector('.evidence-sentence:has-text("went out of force on")')
        keep_screenshot(page, 'answers_expired')
        page.goto(f'{served.url}/#/')
        for level in LEVELS:
            page.wait_for_selector(f'.answer-card[data-key={level}] .answer:has-text("Expired")')
        page.goto(f'{served.url}/#/consensus')
        page.wait_for_selector('.subject[data-key=committed]:has-text("committed: expired")')
        for level in LEVELS:
            answer = api.read(f'decisions/{level}')
            assert (answer['status'], answer['expired']) == ('UNDECIDED', True)
            assert answer['oldest_age_s'] >= EXPIRY_S
    code, out, _ = swarm('decide', 'committed', '--json', *AT, '--timeout', '1')
    assert code == 1 and json.loads(out)['expired']
    wait_until(lambda: re.search(r'expired .*UNDECIDED +\d+ s old', swarm('top', '--once')[1]))
