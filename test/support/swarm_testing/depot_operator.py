"""The people who use a depot: they order transports, confirm steps and resolve loads truthfully."""

from __future__ import annotations

from itertools import count

from swarm_consensus.features.fleet.controls.messages import ConfirmButton
from swarm_testing.depot import LOCATIONS
from swarm_testing.depot_truth import DELIVERED, TOWED, WAITING

# No order comes in while this many tasks are live.
LIVE_MAX = 15
# The share of the orders that go anywhere, have a priority or a robot, or need each confirmation.
SHARE = 0.15
CONFIRM_TIMEOUT_MS = 30_000
# The times after which a step is confirmed: promptly, or when it is overdue.
CONFIRMS_AFTER_S = (2.0, 2.0, 45.0)
FINDINGS_PERIOD_S = 30.0


class DepotOperator:
    """
    Call `step` every second or so.

    :ivar ignored: the transports that nobody confirms while their robot waits at the place.
    :ivar displaced: the robots that a user has sent off their routes. Only their conflicts are
        ended by hand, since any other one is a fault of right of way.
    :ivar is_hurried: whether no more orders come in, and all waits are ended at once.
    """

    def __init__(self, depot, checker, random, note):
        self.ignored = set()
        self.displaced = set()
        self.is_hurried = False
        self._depot = depot
        self._checker = checker
        self._truth = checker.truth
        self._random = random
        self._note = note
        self._numbers = count(1)
        # When each step that waits is confirmed, by task and step.
        self._confirm_s = {}
        self._findings_s = 0.0

    def step(self):
        now_s = self._depot.swarm.now_s
        if not self.is_hurried and len(self._depot.state.tasks.live) < LIVE_MAX:
            self._provide_work()
        self._confirm_due_steps()
        if now_s >= self._findings_s:
            self._findings_s = now_s + (5.0 if self.is_hurried else FINDINGS_PERIOD_S)
            self._follow_findings()
            self._end_conflicts()

    # -- orders ------------------------------------------------------------------------------------

    def add(self, *locations, **options):
        """Add a task, and return its name."""
        task = f'order_{next(self._numbers)}'
        self._depot.add(task, *locations, **options)
        return task

    def other_location(self, location):
        return self._random.choice([each for each in LOCATIONS if each != location])

    def cancel_open_orders(self, kept):
        """Cancel the tasks that no robot has begun, but for the oldest."""
        book = self._depot.state.tasks
        waiting = [x for x in book.live.values() if not (x.holders or book.carried(x.name))]
        for record in sorted(waiting, key=lambda each: each.added_index)[kept:]:
            self._depot.cancel(record.name)

    def _provide_work(self):
        """Add an order for a robot that has no open task, mostly one that it could do."""
        depot = self._depot
        truth = self._truth
        for robot in depot.running:
            if truth.is_available(robot) and not truth.task_for(robot):
                near = [x for x in LOCATIONS if truth.reaches(robot, depot.locations[x])]
                if len(near) >= 2:
                    self._add_random_order(LOCATIONS if self._random.random() < SHARE else near)
                    return

    def _add_random_order(self, locations):
        random = self._random
        choices = {
            'priority': random.randint(1, 9),
            'robot': random.choice(self._depot.swarm.robots),
            'confirm_pickup': True,
            'confirm_dropoff': True,
        }
        options = {name: value for name, value in choices.items() if random.random() < SHARE}
        for name in options:
            self._note(f'task with {name}')
        if 'confirm_pickup' in options or 'confirm_dropoff' in options:
            options['confirm_timeout_ms'] = CONFIRM_TIMEOUT_MS
        self.add(*random.sample(locations, 2), **options)

    # -- confirmations -----------------------------------------------------------------------------

    def awaits_confirmation(self, task):
        state = self._depot.state
        return task in state.tasks.live and state.controls.awaits_confirmation(state.tasks, task)

    def confirm(self, task):
        """Confirm a step from a desk, wherever its robot is."""
        is_far = self._checker.is_far_from_step(task)
        self._note('confirm from afar' if is_far else 'confirm', task)
        self._checker.confirm(task)

    def _confirm_due_steps(self):
        depot = self._depot
        for robot, task in list(depot.state.tasks.loads.items()):
            if not self.awaits_confirmation(task):
                continue
            key = task, depot.state.tasks.step_of(task)
            if key not in self._confirm_s:
                self._confirm_s[key] = depot.swarm.now_s + self._random.choice(CONFIRMS_AFTER_S)
            is_due = task not in self.ignored and depot.swarm.now_s >= self._confirm_s[key]
            if not (is_due or self.is_hurried):
                continue
            self._confirm_s[key] = depot.swarm.now_s + max(CONFIRMS_AFTER_S)
            if self._checker.is_far_from_step(task):
                if not self.is_hurried:
                    self.confirm(task)
            elif robot in depot.running and self._random.random() < 0.5:
                self._note('press the button', task)
                depot.swarm.put(robot, ConfirmButton(True))
                depot.swarm.put(robot, ConfirmButton(False))
            else:
                self.confirm(task)

    # -- findings ----------------------------------------------------------------------------------

    def resolve(self, task):
        """Say where the load of a transport is that waits for a person."""
        depot = self._depot
        book = depot.state.tasks
        loads = self._truth.loads
        if task not in book.live or book.live[task].holders or not book.carried(task):
            return
        where = loads.get(task, WAITING)
        self._note('resolve', f'{task}: {where}')
        if where == DELIVERED:
            depot.resolve(task, 'DELIVERED')
        elif book.loads.get(where) == task:
            depot.resolve(task, 'ON_ROBOT')
        elif where in (WAITING, TOWED):
            loads[task] = WAITING
            depot.resolve(task, 'AT_PICKUP')

    def _follow_findings(self):
        depot = self._depot
        for finding in depot.fleet.findings():
            if finding.code == 'load-unknown':
                for robot in finding.robots:
                    self._truth.unload(robot, WAITING)
                    depot.acknowledge(finding.code, robot)
            elif finding.code == 'load-waiting':
                for task in list(depot.state.tasks.live):
                    if not self.awaits_confirmation(task):
                        self.resolve(task)
            elif finding.code == 'robot-stranded' and self.is_hurried:
                self._swap_batteries(finding.robots)

    def _swap_batteries(self, robots):
        for robot in robots:
            battery = self._depot.body(robot).battery
            if battery.empty:
                self._note('swap the battery', robot)
                battery.level = 0.8

    def _end_conflicts(self):
        depot = self._depot
        routes = depot.routes.routes
        for robot in sorted(self.displaced & routes.keys()):
            if routes[robot].conflicts and 'floor-conflict' in depot.findings():
                self._note('push away', robot)
                self.displaced.remove(robot)
                depot.body(robot).at = (*depot.free_spot(), 0.0)
