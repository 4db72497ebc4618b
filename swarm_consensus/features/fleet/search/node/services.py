"""The services of searches and questions in consensus_node."""

from __future__ import annotations

from functools import partial

from std_msgs.msg import Header

from swarm_consensus import msg
from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.convert import refuse
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.patches.packet_marks import pause_marks_for
from swarm_consensus.core.ros.qos import reliable_qos
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.fleet.search import messages
from swarm_consensus.features.fleet.search.listing import QuestionState, SearchState
from swarm_consensus.features.fleet.search.protocol.operations import EndSearch, GiveAnswer
from swarm_consensus.features.fleet.search.settings import can_look
from swarm_consensus.srv import ChangeSearch, ListSearches


class SearchServices(NodePart):
    """Node part for searches and questions; it has a scout if the robot can look."""

    outputs = (messages.ScoutNotification,)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._sensors = None
        if can_look(context.values):
            from swarm_consensus.features.fleet.search.node.sensors import ScoutSensors

            self._sensors = ScoutSensors(context)
            self._subscribe(Header, 'blind_images', self._sensors.on_blind, reliable_qos(10))
        self._serve(ListSearches, 'list_searches', self._on_list)
        self._serve(ChangeSearch, 'change_search', self._on_change)

    def deliver(self, output: messages.ScoutNotification) -> None:
        """Pass the state to the scout."""
        if self._sensors is not None:
            self._sensors.deliver(output)

    async def _on_list(
        self, request: ListSearches.Request, response: ListSearches.Response
    ) -> ListSearches.Response:
        found = await self._ask(
            lambda key: messages.SearchListRequest(key, request.name, request.images)
        )
        found = found or messages.SearchListResponse(0, Status.REFUSED, INACTIVE)
        pause_marks_for(sum(len(image.jpeg) for image in found.images))
        return to_message(
            response,
            found,
            searches=[*map(_search_message, found.searches)],
            questions=[*map(_question_message, found.questions)],
            images=[to_message(msg.QuestionImage(), each) for each in found.images],
        )

    async def _on_change(
        self, request: ChangeSearch.Request, response: ChangeSearch.Response
    ) -> ChangeSearch.Response:
        try:
            operation = _operation(request)
            timeout_ns = duration_ns(request.timeout)
        except ValueError as error:
            return refuse(response, str(error))
        answer = await self._requests.change(
            lambda key: messages.SearchChangeRequest(
                key, operation, request.request_id, timeout_ns
            ),
            partial(messages.SearchChangeResponse, 0),
        )
        return to_message(response, answer, name=answer.outcome.name if answer.outcome else '')


def _operation(asked: ChangeSearch.Request) -> messages.SearchOrder | EndSearch | GiveAnswer:
    if asked.operation == asked.START:
        return messages.SearchOrder(asked.label, tuple(asked.area), asked.name, asked.limit)
    if asked.operation == asked.CANCEL:
        return EndSearch(asked.name)
    if asked.operation == asked.ANSWER:
        return GiveAnswer(asked.name, asked.label, asked.operator_name)
    raise ValueError(f'unknown operation {asked.operation}')


def _search_message(search: SearchState) -> msg.SearchState:
    return to_message(
        msg.SearchState(),
        search,
        found=[to_message(msg.SeenObject(), each) for each in search.found],
        gaps=[to_message(msg.SearchGap(), each) for each in search.gaps],
        grid=to_message(msg.SearchGrid(), search.grid),
    )


def _question_message(question: QuestionState) -> msg.QuestionState:
    about = to_message(msg.SeenObject(), question.about)
    # A ROS field cannot be named `operator`, which is a keyword of C++.
    return to_message(msg.QuestionState(), question, about=about, operator_name=question.operator)
