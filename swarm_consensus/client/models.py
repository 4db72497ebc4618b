"""The exchange of models, as methods of `SwarmClient`."""

from __future__ import annotations

from array import array
from collections.abc import Mapping
from dataclasses import field
from typing import Any

from numpy.typing import ArrayLike, NDArray

from swarm_consensus.client.given import carried
from swarm_consensus.client.methods import ClientMethods
from swarm_consensus.client.polling_future import PollingFuture
from swarm_consensus.client.twins import Twin, awaited
from swarm_consensus.client.values import Decision, decision_from, with_stamp
from swarm_consensus.decision.types import Level, Status, no_answer
from swarm_consensus.inference.parameter_file import arrays_from_bytes, arrays_to_bytes
from swarm_consensus.protocols.values import value
from swarm_consensus.srv import ContributeModel, MergeModel, ReadModel


@value
class ModelParameters:
    """
    Parameters of a model that are in force.

    :param found: the robot has the parameters; if not, only `reason` is filled.
    :param reason: why it does not have them: there is no such model, or parts are still missing.
    :param revision: revision of the decision on `model/<name>`; 0: there is none, and those of the
        model file are in force.
    :param parameters_hash: hash of the parameters, hex.
    :param arrays: values by the names of the initializers.
    """

    model: str
    found: bool
    reason: str
    revision: int = 0
    parameters_hash: str = ''
    architecture_hash: str = ''
    arrays: Mapping[str, NDArray[Any]] = field(default_factory=dict)


@value
class Contribution:
    """
    The result of a contribution.

    :param reason: why it was not accepted; '': it was.
    :param version: counts the contributions of the robot.
    :param base: `parameters_hash` of the parameters that the training began with.
    """

    accepted: bool
    reason: str
    version: int
    base: str


@value
class Merged:
    """
    The result of a merge.

    :param decision: on `model/<name>`; its status is the outcome.
    :param contributors: robots whose contributions are in it.
    """

    decision: Decision
    contributors: tuple[str, ...]


class ModelMethods(ClientMethods):
    """What `SwarmClient` can do with models that the robots share."""

    def read_model(self, model: str, *, timeout: float = 10.0) -> PollingFuture[ModelParameters]:
        """
        Read the parameters in force, to continue the training from them.

        :param model: its name in the exchange.
        :param timeout: s.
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
        Hand in what this robot has learnt.

        :param model: its name in the exchange.
        :param arrays: new values by the names of the initializers; the others keep their values.
        :param weight: weight in a weighted mean, above 0, such as the number of examples.
        :param base: `parameters_hash` of the parameters that the training began with; empty: those
            in force.
        :param timeout: s.
        :returns: the `Contribution`.
        """
        for name in arrays:
            # The archive would cut a name at a NUL.
            carried(name)
        request = ContributeModel.Request(
            model=model, arrays=array('B', arrays_to_bytes(arrays)), base=base, weight=weight
        )
        return self._connection.ask(
            ContributeModel,
            'contribute_model',
            request,
            convert=lambda response: Contribution(
                response.accepted, response.reason, response.version, response.base
            ),
            otherwise=lambda why: Contribution(False, why, 0, ''),
            timeout=timeout,
        )

    def merge(
        self, model: str, *, contributions_min: int = 1, timeout: float = 20.0
    ) -> PollingFuture[Merged]:
        """
        Merge the contributions, try the result at this robot, and let the swarm decide on it.

        :param model: its name in the exchange.
        :param contributions_min: how many robots must have contributed.
        :param timeout: s; half of it for the trial, half for the decision.
        :returns: the `Merged`.
        """

        def otherwise(why: str) -> Merged:
            subject, reason = f'model/{model}', f'{why}; it may yet be decided'
            decision = no_answer(subject, Level.COMMITTED, Status.UNKNOWN, reason)
            return Merged(with_stamp(decision), ())

        return self._connection.ask(
            MergeModel,
            'merge_model',
            lambda left: MergeModel.Request(
                model=model, contributions_min=contributions_min, timeout=left / 2
            ),
            convert=lambda response: Merged(
                decision_from(response.decision), tuple(response.contributors)
            ),
            otherwise=otherwise,
            timeout=timeout,
        )


class AsyncioModelMethods(Twin):
    """`ModelMethods` for asyncio programs."""

    read_model = awaited(ModelMethods.read_model)
    contribute = awaited(ModelMethods.contribute)
    merge = awaited(ModelMethods.merge)
