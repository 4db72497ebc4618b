"""The event log: streams of records on a robot's disk, with consumers and copies."""

from __future__ import annotations

from swarm_testing.polling import until


async def test_a_consumer_resumes_after_the_last_record_that_it_finished(robot_1):
    orders = [{'order': 1}, {'order': 2}]
    appended = await robot_1.log.append('orders', orders)
    assert (appended.done, appended.offset) == (True, 0)
    for wanted in orders:
        async with robot_1.log.consume('orders', 'billing', ['robot_1']) as records:
            assert (await anext(records)).value == wanted
            await records.done()


async def test_a_record_with_two_copies_is_on_another_robot(robot_1, robot_2, robot_3):
    # The producer and its number make a retry harmless.
    await until(
        lambda: robot_1.log.append('scans', 'pallet 7', producer='scanner', number=1),
        lambda answer: answer.done,
    )
    pages = [await client.log.read('@robot_1/scans') for client in (robot_2, robot_3)]
    assert [record.data for page in pages if page for record in page.records] == [b'pallet 7']


async def test_a_robot_records_the_decisions_of_the_swarm(robot_1, robot_2):
    made = await robot_1.propose('recorded', 'yes')
    async for record in robot_2.log('decisions'):
        if record.value.subject == 'recorded':
            break
    assert (record.value.choice, record.value.index) == ('yes', made.index)
