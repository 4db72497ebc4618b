"""The pages of answers in a browser, on the states of real runtimes in virtual time."""

from swarm_testing.browser import console_page
from swarm_testing.recorded_logs import reader_of
from swarm_testing.watched_swarm import GO, STOP, WEAK_STOP, Watched

from swarm_consensus.views.console.panels import evidence
from swarm_consensus.views.live.access import Access
from swarm_consensus.views.live.server import Dashboard, Settings
from swarm_consensus.views.live.serving import served_in_thread
from swarm_consensus.views.picture import Picture

CARD = '.answer-card[data-key=sign]'


class ShownSwarm(Watched):
    """A `ViewSource` with the snapshot of the last `show`."""

    def show(self):
        self.view = self.picture.look(self.now_ns)

    def look(self):
        return self.view

    def namespace_of(self, robot):
        return ''


def show_the_first_snapshot_with(swarm, belief, label):
    for _ in range(8):
        swarm.run(0.25, belief)
        if swarm.card()['choice'] == label:
            break
    swarm.show()


def test_answer_is_current_when_it_is_new_or_listed_and_explained_after_an_outage(monkeypatch):
    swarm = ShownSwarm()
    monkeypatch.setattr(evidence, 'EventLogReader', lambda _: reader_of(swarm.logs))
    swarm.show()
    app = Dashboard(swarm, Access(''), Settings(period_s=0.1)).app()
    with (
        served_in_thread(app, '127.0.0.1', 0) as url,
        console_page(url.rstrip('/'), 'answers') as page,
    ):
        for belief, label in ((GO, 'go'), (STOP, 'stop')):
            show_the_first_snapshot_with(swarm, belief, label)
            page.wait_for_selector(f'{CARD} .answer:has-text("{label}")')
            assert 'Last known' not in page.inner_text(CARD)
            swarm.run(2, belief)

        swarm.run(8)
        swarm.show()
        page.wait_for_selector(f'{CARD} .answer:has-text("Expired")')
        swarm.run(2, WEAK_STOP)
        swarm.show()
        page.wait_for_selector(f'{CARD} .answer b:text-is("stop")')
        page.click(f'{CARD} a:text-is("why?")')
        page.wait_for_selector('#sheet .evidence-said')
        # Before the outage, the robots were sure.
        assert page.locator('#sheet .evidence-said').all_inner_texts() == 3 * ['stop 95.3 %']
        page.click('#sheet-close')

        # A dashboard that starts now has heard none of the decisions.
        swarm.swarm.propose('mode', 'night')
        swarm.picture = Picture()
        swarm.run(2)
        swarm.list_answers(swarm.swarm.first_leader)
        swarm.show()
        assert not swarm.view.decisions
        page.wait_for_selector('.answer-card[data-key=mode] .answer b:text-is("night")')
