"""This robot's report about its inference nodes."""

from __future__ import annotations

from collections.abc import Callable
from itertools import islice

from swarm_consensus.core.base.blobs import CHUNK_BYTES
from swarm_consensus.core.base.bounds import TEXT_CHARACTERS_MAX
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.policy.policy import Policy, labels_max
from swarm_consensus.core.decide.values.types import Gossip, Level
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.models.protocol.messages import CHUNK_OVERHEAD_BYTES
from swarm_consensus.features.rollout.protocol.table import RolloutTable
from swarm_consensus.features.rollout.protocol.values import (
    PREPROCESSING_CHARACTERS_MAX,
    RUNNERS_MAX,
    VERDICT_CHARACTERS_MAX,
    ModelRow,
    ModelRunner,
    PushedFile,
    PushFile,
    RunnersReport,
)
from swarm_consensus.features.rollout.settings import RolloutSettings
from swarm_consensus.inference.pushed.offers import RunnerStatus

# A node reports every second. After SILENT_NS its file is unknown, and after DOWN_NS it refuses.
SILENT_NS = 15 * SECOND
DOWN_NS = 60 * SECOND


def takes_new_labels(policy: Policy) -> bool:
    """Return whether a subject's labels can change. The other protocols keep state per label."""
    return policy.level is not Level.AGREED and policy.gossip is Gossip.EXACT


class OwnRunners:
    """The newest status of each inference node of this robot."""

    def __init__(self, core: Core, now_ns: int) -> None:
        self._core = core
        self._models = dict(
            islice(core.config.of(RolloutSettings).models_by_node().items(), RUNNERS_MAX)
        )
        self._statuses = {node: RunnerStatus(node) for node in self._models}
        self._heard_ns = dict.fromkeys(self._models, now_ns)

    def note(self, status: RunnerStatus, now_ns: int) -> None:
        """Store the status of a node."""
        is_valid = all(0 <= each < 2**63 for each in (status.revision, status.tried))
        if status.node in self._models and is_valid:
            self._statuses[status.node] = status
            self._heard_ns[status.node] = now_ns

    def report(
        self,
        fetched: Callable[[ModelRow], int],
        problem: Callable[[PushedFile | None], str],
        now_ns: int,
    ) -> RunnersReport:
        """
        Return the report.

        :param fetched: returns the share of a model's files that has arrived, in %.
        :param problem: returns why this robot cannot get a file, or ''.
        """
        rows = self._core.state.of(RolloutTable).models
        runners = []
        for node, model in self._models.items():
            row = rows.get(model, ModelRow(model))
            silent_ns = now_ns - self._heard_ns[node]
            runner = self._runner(self._statuses[node], fetched(row), silent_ns >= SILENT_NS)
            down = 'the node does not answer' if silent_ns >= DOWN_NS else ''
            if runner.revision != row.current.revision:
                obstacle = down or problem(row.current.file)
                runner = replace(runner, problem=runner.problem or _text(obstacle))
            if row.trial and (
                refusal := down
                or problem(row.trial.file)
                or self._refusal(row.trial, runner.subject)
            ):
                runner = replace(
                    runner, tried=row.candidate, accepted=False, verdict=_text(refusal)
                )
            runners.append(runner)
        return RunnersReport(self._core.config.robot, tuple(runners), self._preprocessing())

    def _preprocessing(self) -> tuple[str, ...]:
        # A text that does not fit is left out. The trial then refuses a file that needs it.
        texts = tuple(
            text if text == _text(text, PREPROCESSING_CHARACTERS_MAX) else ''
            for text in (self._statuses[node].preprocessing for node in self._models)
        )
        return texts if any(texts) else ()

    def _runner(self, status: RunnerStatus, fetched: int, is_silent: bool) -> ModelRunner:
        policy = self._core.coordinator.policy(status.subject)
        return ModelRunner(
            robot=self._core.config.robot,
            node=_text(status.node, TEXT_CHARACTERS_MAX),
            model=_text(self._models[status.node], TEXT_CHARACTERS_MAX),
            subject=policy.name if policy else '',
            revision=status.revision,
            sha256='' if is_silent else _text(status.sha256, TEXT_CHARACTERS_MAX),
            problem=_text(status.problem),
            fetched=fetched,
            tried=status.tried,
            accepted=status.accepted,
            verdict=_text(status.verdict),
        )

    def _refusal(self, push: PushFile, subject: str) -> str:
        """Return why this robot cannot use a file, whatever its trial shows, or ''."""
        core = self._core
        frame_bytes_max = core.config.frame_bytes_max
        if frame_bytes_max < CHUNK_BYTES + CHUNK_OVERHEAD_BYTES:
            return f'a push needs a frame_bytes_max of {CHUNK_BYTES + CHUNK_OVERHEAD_BYTES}'
        policy = core.coordinator.policy(subject)
        labels = push.file.labels
        if policy is None or labels in ((), policy.labels):
            return ''
        if not takes_new_labels(policy):
            return f"with its level or gossip, '{subject}' gets other labels only from swarm.yaml"
        if len(labels) > labels_max(frame_bytes_max):
            return f'evidence on {len(labels)} labels does not fit frame_bytes_max'
        for other in core.state.of(RolloutTable).runners(core.log_members.robots):
            if other.subject == subject and other.model != push.model:
                return f"it changes the labels of '{subject}', which model {other.model} uses too"
        return ''


def _text(text: str, length_max: int = VERDICT_CHARACTERS_MAX) -> str:
    """Fit a text into a log command."""
    return text.replace('\0', '')[:length_max]
