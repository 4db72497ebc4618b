"""Model exchange, as methods of `SwarmClient`."""

from __future__ import annotations

from array import array
from collections.abc import Iterator, Mapping
from dataclasses import field
from typing import Any

from numpy.typing import ArrayLike, NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.decision_messages import decision_from
from swarm_consensus.core.client.given import checked_text
from swarm_consensus.core.client.limits import NAME_CHARACTERS_MAX, Measure, measure_text
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited
from swarm_consensus.core.client.values import Decision, with_stamp
from swarm_consensus.core.decide.values.types import Level, Status, no_answer
from swarm_consensus.core.loop.values.answers import content
from swarm_consensus.core.loop.values.client_errors import NoAnswerError
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.core.settings.size_limits import SizeLimit
from swarm_consensus.inference.parameter_file import arrays_from_bytes, arrays_to_bytes
from swarm_consensus.srv import ContributeModel, MergeModel, ReadModel

# The largest model as float64, with room for the headers of a .npz file.
_ARRAYS = SizeLimit(144 << 20)


@content('arrays')
@value
class ModelParameters:
    """
    The current parameters of a model.

    :param found: whether the robot has the parameters; if not, only `reason` is set.
    :param reason: why they are unavailable: the model is unknown, or parts are still missing.
    :param revision: revision of the decision on `model/<name>`; 0 if there is none and the model
        file's parameters apply.
    :param parameters_hash: hash of the parameters, hex.
    :param arrays: values by initializer name.
    """

    model: str
    found: bool
    reason: str
    revision: int = 0
    parameters_hash: str = ''
    architecture_hash: str = ''
    arrays: Mapping[str, NDArray[Any]] = field(default_factory=dict)

    def __bool__(self) -> bool:
        return self.found

    def _require_content(self) -> None:
        if not self:
            raise NoAnswerError(self.model, Status.UNKNOWN, self.reason)


@value
class Contribution:
    """
    The result of a contribution.

    :param reason: why it was rejected; '' if it was accepted.
    :param version: sequence number of the robot's contribution.
    :param base: `parameters_hash` of the parameters that training started from.
    """

    accepted: bool
    reason: str
    version: int
    base: str

    def __bool__(self) -> bool:
        return self.accepted


@value
class Merged:
    """
    The result of a merge.

    :param decision: the decision on `model/<name>`; its status is the outcome.
    :param contributors: robots whose contributions were merged.
    """

    decision: Decision
    contributors: tuple[str, ...]

    def __bool__(self) -> bool:
        return self.decision.answered


class ModelMethods(ClientMethods):
    """`SwarmClient` methods for the models that the robots share."""

    def read_model(self, model: str, *, timeout: float = 10.0) -> PollingFuture[ModelParameters]:
        """
        Read a model's current parameters, to continue training from them.

        :param model: name of the model in the exchange.
        :param timeout: time to wait for the response, s.
        :returns: the `ModelParameters`.
        """

        def convert(response: ReadModel.Response) -> ModelParameters:
            if not response.found:
                return ModelParameters(model, False, response.reason)
            return ModelParameters(
                model,
                True,
                '',
                response.revision,
                response.parameters_hash,
                response.architecture_hash,
                arrays_from_bytes(response.arrays.tobytes()),
            )

        return self._connection.ask(
            ReadModel,
            'read_model',
            ReadModel.Request(model=model),
            convert=convert,
            otherwise=lambda why: ModelParameters(model, False, why),
            timeout=timeout,
            retry=Resend.READ,
        )

    def contribute(
        self,
        model: str,
        arrays: Mapping[str, ArrayLike],
        weight: float = 1.0,
        *,
        base: str = '',
        timeout: float = 10.0,
    ) -> PollingFuture[Contribution]:
        """
        Submit the parameters that this robot has trained.

        :param model: name of the model in the exchange.
        :param arrays: new values by initializer name; other initializers keep their values.
        :param weight: weight in a weighted mean, above 0, such as the number of examples.
        :param base: `parameters_hash` of the parameters that training started from; empty means the
            current ones.
        :param timeout: time to wait for the response, s.
        :returns: the `Contribution`.
        """
        for name in arrays:
            # The archive would cut a name at a NUL.
            checked_text(name)
        request = ContributeModel.Request(
            model=model, arrays=array('B', arrays_to_bytes(arrays)), base=base, weight=weight
        )
        return self._connection.ask(
            ContributeModel,
            'contribute_model',
            request,
            measure=_measure_contribution,
            convert=lambda response: Contribution(
                response.accepted, response.reason, response.version, response.base
            ),
            otherwise=lambda why: Contribution(False, f'{why}; it may yet be accepted', 0, ''),
            timeout=timeout,
            retry=Resend.NEVER,
        )

    def merge(
        self, model: str, *, contributions_min: int = 1, timeout: float = 20.0
    ) -> PollingFuture[Merged]:
        """
        Merge the contributions, test the result on this robot, and propose it to the swarm.

        :param model: name of the model in the exchange.
        :param contributions_min: minimum number of contributing robots.
        :param timeout: total time in seconds, half for the test and half for the decision.
        :returns: the `Merged` result.
        """

        def otherwise(why: str) -> Merged:
            subject, reason = f'model/{model}', f'{why}; it may yet be decided'
            decision = no_answer(subject, Level.COMMITTED, Status.UNKNOWN, reason)
            return Merged(with_stamp(decision), ())

        return self._connection.ask(
            MergeModel,
            'merge_model',
            MergeModel.Request(model=model, contributions_min=contributions_min),
            convert=lambda response: Merged(
                decision_from(response.decision), tuple(response.contributors)
            ),
            otherwise=otherwise,
            timeout=timeout,
            retry=Resend.SAME_ROBOT,
            attempt_timeout=lambda left: left / 2,
        )


class AsyncioModelMethods(Twin):
    """`ModelMethods` for asyncio programs."""

    read_model = awaited(ModelMethods.read_model)
    contribute = awaited(ModelMethods.contribute)
    merge = awaited(ModelMethods.merge)


def _measure_contribution(request: ContributeModel.Request) -> Iterator[Measure]:
    yield measure_text('the name of the model', request.model, NAME_CHARACTERS_MAX)
    yield 'the contribution', len(request.arrays), _ARRAYS
