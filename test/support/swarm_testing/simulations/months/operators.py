"""One day's use of the fleet, the keys and the shared model, beside the jobs of work.py."""

from __future__ import annotations

from functools import partial
from itertools import product
import json

from swarm_consensus.core.base.units import HOUR_MS
from swarm_consensus.core.decide.beliefs.messages import ProposeRequest, ProposeResponse
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.admin.access.messages import KeyChangeRequest, KeyChangeResponse
from swarm_consensus.features.admin.findings.messages import AcknowledgeRequest
from swarm_consensus.features.admin.stations.messages import ItemArrived, RobotHeard
from swarm_consensus.features.admin.stations.node.gateway.audit import Audit
from swarm_consensus.features.fleet.charging.protocol.board import FAULTS, HOLDERS
from swarm_consensus.features.fleet.controls.messages import ControlRequest
from swarm_consensus.features.fleet.dispatch import messages as dispatch
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.routes.messages import (
    ObstacleReport,
    RouteRequest,
    RouteResponse,
)
from swarm_consensus.features.fleet.routes.protocol.obstacles import is_obstacle, obstacles_in
from swarm_consensus.features.fleet.routes.protocol.operations import (
    CloseFloor,
    FloorClosure,
    ReopenFloor,
)
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.search import messages as search
from swarm_consensus.features.fleet.search.protocol.operations import GiveAnswer, OpenQuestion
from swarm_consensus.features.fleet.search.protocol.rows import SearchPhase, SeenObject, Viewpoint
from swarm_consensus.features.fleet.search.protocol.table import SearchTable
from swarm_consensus.features.fleet.tasks.messages import TaskRequest, TaskResponse, TermsRequest
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    AddTaskWithTerms,
    ConfirmStep,
    OrderRobot,
    RobotAction,
    SetLocation,
    TaskTerms,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    AddTaskWithPlaces,
    LoadResolution,
    ResolveTransport,
    TaskPlace,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, CancelTask
from swarm_consensus.features.fleet.tasks.runtime.explain import carrier_absence
from swarm_consensus.features.keyvalue.messages import KeyValueResponse
from swarm_consensus.features.models.messages import ModelMergeRequest
from swarm_consensus.features.models.runtime.feature import SUBJECT_PREFIX
from swarm_consensus.srv import Remember
from swarm_testing.charging_hall import CHARGERS
from swarm_testing.key_changes import key_change
from swarm_testing.keyed_swarm import OPERATOR, stranger_keys
from swarm_testing.simulations.months.assistant import ask_for_approval
from swarm_testing.simulations.months.body import SPEED_MPS
from swarm_testing.simulations.months.limits import SWARM, WORK_PLACE
from swarm_testing.simulations.months.programs import ProgramLoop
from swarm_testing.simulations.months.robot import BROKEN
from swarm_testing.simulations.months.swarm import NightlySwarm
from swarm_testing.simulations.months.training import MODEL
from swarm_testing.simulations.months.user import TIMEOUT_NS, CrewUser, Waits
from swarm_testing.virtual_stations import STREAM

LAPTOP = 'laptop'
# Two places in the west room, between which the robots take turns to drive.
GOALS = (4.5, 2.0), (4.5, 6.0)
AUDITED_CHANGES = 12
# The charger fails on one day in this many.
FAULT_DAYS = 4


class OperatorWork:
    """The people who run the fleet."""

    def __init__(self, swarm: NightlySwarm, crew: tuple[str, ...], user: CrewUser) -> None:
        self._swarm = swarm
        self._crew = crew
        self._user = user
        self._day = 0
        self._driver = crew[0]
        self._last_key_change = None
        self._loop = ProgramLoop(swarm)
        self._contacts = swarm.virtual.inbox(RobotHeard)
        self._items = swarm.virtual.inbox(ItemArrived)

    def begin(self, day: int) -> None:
        """Start the jobs of a day."""
        self._day = day
        self._driver = self._user.any()
        fleet = self.charge, self.drive, self.close_area, self.control, self.search, self.dispatch
        admin = self.acknowledge, self.replace_key, self.audit, self.approve
        for job in (*fleet, self.transport, *admin, self.train):
            self._user.begin(job)

    def charge(self) -> Waits:
        """Let one robot queue for the charger, on which another one has stood since yesterday."""
        name = self._crew[self._day % len(self._crew)]
        for each, body in self._swarm.bodies.items():
            body.worker.level = 0.1 if each == name else 1.0
        worker = self._swarm.bodies[name].worker
        is_faulty = self._day % FAULT_DAYS == FAULT_DAYS - 1
        worker.ends = {'dock': [CallEnd.ABORTED]} if is_faulty else {}
        worker.calls.clear()
        yield f'{name} docks', lambda: 'dock' in worker.calls
        if is_faulty:
            key = FAULTS + CHARGERS[0].name
            yield 'the fault is reported', lambda: self._user.state.keyvalue.get(key)
            return
        item = self._user.state.keyvalue.get(HOLDERS + CHARGERS[0].name)
        assert item and item.value == name.encode(), f'{name} docks, but the key is {item}'

    def drive(self) -> Waits:
        """Drive one robot, which reports an obstacle. Yesterday's driver has lost its goal."""
        body = self._swarm.bodies[self._driver]
        body.drive_to(GOALS[self._day % len(GOALS)])
        yield f'{body.point.name} drives', lambda: body.point.held.points
        x = 9.0 + self._day % 20 / 10
        report = ObstacleReport('', (x, 6.0, x + 0.3, 6.3))

        def is_closed() -> bool:
            if obstacles_in(self._user.state.of(RouteTable).view):
                return True
            # A blocked robot repeats its report, which does not count just after a stop.
            self._swarm.world.put(body.point.name, report)
            return False

        body.point.speed = 0.0
        yield 'an obstacle', is_closed
        body.point.speed = SPEED_MPS
        yield f'{body.point.name} arrives', body.has_arrived

    def close_area(self) -> Waits:
        """Close an area that expires, and one that stays closed until tomorrow."""
        user, day = self._user, self._day
        for name, duration_ms in ((f'spill_{day}', 2000), (f'works_{day}', 0)):
            closure = FloorClosure(name, (12_000, 6000), (12_500, 6500), area=True)
            yield from user.changing(RouteResponse, RouteRequest, CloseFloor(closure, duration_ms))
        if day:
            yield from user.changing(RouteResponse, RouteRequest, ReopenFloor(f'works_{day - 1}'))

        def has_one() -> bool:
            closures = user.state.of(RouteTable).view.closures.values()
            return [x.name for x in closures if not is_obstacle(x)] == [f'works_{day}']

        yield 'only one area is closed', has_one

    def control(self) -> Waits:
        """Take a robot out of service and back, move a location, and add one for the day."""
        robot = self._user.any()
        place = TaskPlace(2.0 + self._day % 10 / 10, 3.0, location='pallet')
        delivery = f'delivery_{self._day}'
        added = SetLocation(delivery, TaskPlace(3.0, 3.0, location=delivery))
        yield from self._user.changing(TaskResponse, partial(ControlRequest, is_new=True), added)
        for operation in (
            OrderRobot(robot, RobotAction.OUT_OF_SERVICE),
            SetLocation('pallet', place),
            SetLocation(delivery, None),
            OrderRobot(robot, RobotAction.IN_SERVICE),
        ):
            yield from self._user.changing(TaskResponse, ControlRequest, operation)

    def search(self) -> Waits:
        """Answer a question about an object, and search a small area."""
        user, robot = self._user, self._crew[0]
        changing = partial(user.changing, search.SearchChangeResponse, search.SearchChangeRequest)
        about = SeenObject(f'crate_{self._day}', 'crate', 0.6, 2.0 * self._day, 2.0, 0.0)
        question = OpenQuestion(about, Viewpoint(robot, 0, TaskPlace(*WORK_PLACE)), HOUR_MS)
        self._swarm.world.put(robot, search.ScoutUpdate((question,)))

        def names() -> list[str]:
            questions = user.state.of(SearchTable).questions.values()
            return [each.name for each in questions if each.about.id == about.id]

        yield 'the question is open', names
        yield from changing(GiveAnswer(*names(), 'crate', 'Kim'))
        started = yield from changing(
            search.SearchOrder('crate', (1.0, 1.0, 3.0, 3.0)), robot=robot
        )
        lookout = self._swarm.robots[robot].lookout
        looks = set()

        def has_finished() -> bool:
            for each in lookout.look(self._swarm.world.now_ns):
                self._swarm.world.put(robot, each)
            table = user.state.of(SearchTable)
            looks.update(table.looks)
            return table.search(started.outcome.name).phase is SearchPhase.FINISHED

        yield 'the search finishes', has_finished
        assert looks, 'the search had no look'

    def dispatch(self) -> Waits:
        """Order a task as the HTTP API does, and find it among the events."""
        user, name = self._user, f'ticket_{self._day}'
        order = name, '', json.dumps({'at': 'bench'})
        yield from user.changing(dispatch.DispatchResponse, dispatch.DispatchRequest, *order)
        read = dispatch.PageKind.EVENTS, TIMEOUT_NS, '', '', '0'
        events = yield from user.asking(dispatch.WorkReadResponse, dispatch.WorkReadRequest, *read)
        assert f'"{name}"' in events.page, f'no event of {name}'

    def transport(self) -> Waits:
        """Confirm both steps of a transport, or on every other day cancel it with its load."""
        user, name = self._user, f'tray_{self._day}'
        # Both steps are at the goal of today's drive.
        x, y = GOALS[self._day % len(GOALS)]
        places = TaskPlace(x, y), TaskPlace(x + 0.2, y)
        add = AddTaskWithPlaces(AddTask(Task(name, *WORK_PLACE)), places)
        terms = TaskTerms(self._driver, confirm_pickup=True, confirm_dropoff=True)
        yield from user.changing(TaskResponse, TermsRequest, AddTaskWithTerms(add, terms))

        core = self._swarm.robots[self._crew[0]].runtime._core

        def waits() -> bool:
            is_there = not carrier_absence(core, name)
            return is_there and user.state.controls.awaits_confirmation(user.state.tasks, name)

        changing = partial(user.changing, TaskResponse, robot=self._crew[0])
        yield f'{name} waits at its pickup', waits
        yield from changing(TermsRequest, ConfirmStep(name))
        yield f'{name} waits at its drop-off', waits
        if self._day % 2:
            yield from changing(TaskRequest, CancelTask(name))
            yield from changing(TaskRequest, ResolveTransport(name, LoadResolution.GIVE_UP))
        else:
            yield from changing(TermsRequest, ConfirmStep(name))

    def approve(self) -> Waits:
        program = ask_for_approval(self._swarm, self._user.any(), self._day)
        yield "the assistant's question", self._loop.start(program)

    def acknowledge(self) -> Waits:
        """Let a task fail, and acknowledge the finding."""
        user, name = self._user, f'{BROKEN}{self._day}'
        yield from user.changing(TaskResponse, TaskRequest, AddTask(Task(name, *WORK_PLACE), 1))
        yield f'{name} fails', lambda: (x := user.state.tasks.record(name)) and x.status.ended
        request = AcknowledgeRequest, 'tasks-failed', 0
        yield from user.changing(KeyValueResponse, *request, robot=self._crew[0])

    def replace_key(self) -> Waits:
        """Give a laptop a new key, until the history is full, and then use the laptop."""
        swarm, last = self._swarm, self._last_key_change
        number = last.number if last else 0
        old = last.key if last else b''
        change = key_change(last, LAPTOP, role='observer', revoke=old, key=number, swarm=SWARM)
        key = swarm.virtual.request(self._user.any(), KeyChangeRequest, change, TIMEOUT_NS)
        yield 'a KeyChangeResponse', lambda: swarm.virtual.responses(key, KeyChangeResponse)
        response = swarm.virtual.response(key, KeyChangeResponse)
        if 'reserved for revocations' not in response.reason:
            assert response.status == Status.DECIDED, response
            self._last_key_change = last = change
        keyrings = [robot.runtime.keyring for robot in swarm.robots.values()]
        yield 'all robots have the key', lambda: all(x.key(LAPTOP) == last.key for x in keyrings)
        yield from self._use_laptop(last.number - 1)

    def _use_laptop(self, key_number: int) -> Waits:
        """Call each robot from a new station process, which then dies with open streams."""
        swarm, stations = self._swarm, self._swarm.stations
        keys = stranger_keys(LAPTOP, swarm.keys[OPERATOR], key_number)
        stations.add_station(LAPTOP, keys)
        heard, answered = set(), set()

        def hears_all() -> bool:
            heard.update(each.robot for _, _, each in self._contacts.take())
            return heard.issuperset(swarm.robots)

        yield 'the station hears each robot', hears_all
        for robot in self._crew:
            stations.call(LAPTOP, robot, endpoint=STREAM)
        calls = {stations.call(LAPTOP, robot, b'status') for robot in self._crew}

        def are_answered() -> bool:
            answered.update(
                item.call for _, _, item in self._items.take() if item.data == b'status'
            )
            return answered == calls

        yield 'each robot answers the station', are_answered
        swarm.world.crash(LAPTOP)

    def audit(self) -> Waits:
        """Record the changes of a station, as each robot's gateway does."""
        robots = self._swarm.robots.values()
        audits = [Audit(x.keep_audit, x.runtime.keyring, x.warnings.append) for x in robots]
        for audit, call in product(audits, range(AUDITED_CHANGES)):
            request = Remember.Request(text=self._swarm.random.randbytes(60).hex())
            audit.begin(call, OPERATOR, 'remember', (), request)(Remember.Response())
        yield 'the audit is written', lambda: all(x.written == 2 * AUDITED_CHANGES for x in audits)

    def train(self) -> Waits:
        """Merge an update from each robot into a new version of the shared model."""
        swarm, user, robot = self._swarm, self._user, self._user.any()
        trainings = [each.training for each in swarm.robots.values()]
        yield "yesterday's parameters", lambda: all(x.revision == self._day for x in trainings)
        for training in trainings:
            training.contribute(swarm.random.getrandbits(32))
        candidates = swarm.robots[robot].training.candidates

        def has_merged() -> bool:
            if not candidates:
                swarm.virtual.request(robot, ModelMergeRequest, MODEL.name, len(trainings))
            return bool(candidates)

        yield 'a merge of all contributions', has_merged
        version = candidates[0].version
        proposal = SUBJECT_PREFIX + MODEL.name, version.result.root.hex()[:16], version.encoded()
        yield from user.changing(ProposeResponse, ProposeRequest, *proposal, self._day, robot=robot)
        yield 'the new parameters', lambda: all(x.revision == self._day + 1 for x in trainings)
