"""The shared models that the parameters of consensus_node name. Needs no ROS."""

from __future__ import annotations

from collections.abc import Mapping
from importlib.util import find_spec
from pathlib import Path
import re
from typing import Any

from swarm_consensus.core.base.blobs import CHUNK_BYTES
from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.ros.processes.installation import install_command
from swarm_consensus.core.settings.problems import MachineError
from swarm_consensus.features.models.node.worker import SharedModel
from swarm_consensus.features.models.protocol.merge import Rule, RuleKind
from swarm_consensus.features.models.protocol.messages import (
    CHUNK_OVERHEAD_BYTES,
    NAME_CHARACTERS_MAX,
)
from swarm_consensus.features.models.protocol.quantise import Encoding
from swarm_consensus.features.models.settings import ModelSettings

MODEL_NAME = re.compile(rf'[A-Za-z0-9][A-Za-z0-9_.-]{{0,{NAME_CHARACTERS_MAX - 1}}}')


def models_from(values: Mapping[str, Any]) -> tuple[SharedModel, ...]:
    """
    Return the models that the robot shares with the others, read from their files.

    :raises ValueError: a setting is invalid; the message suggests a fix.
    """
    given = ModelSettings.from_values(values)
    names, files = given.models, given.model_files
    if not names:
        return ()
    if find_spec('onnx') is None:
        raise MachineError(
            f'sharing a model needs onnx: {install_command("onnx")}', 'models', 'model_trials'
        )
    # Imported late, because only robots that share a model need these modules.
    from swarm_consensus.inference.errors import ModelError
    from swarm_consensus.inference.initializers import ModelTemplate

    if len(files) != len(names) or len(set(names)) != len(names):
        raise ValueError(
            f'models names {len(names)} models and model_files {len(files)} files: give each model '
            'a name of its own, and list the files in the same order'
        )
    if int(values['frame_bytes_max']) < CHUNK_BYTES + CHUNK_OVERHEAD_BYTES:
        raise ValueError(
            f'frame_bytes_max is {values["frame_bytes_max"]}, but models are sent in chunks: it '
            f'must be at least {CHUNK_BYTES + CHUNK_OVERHEAD_BYTES}'
        )
    merge, trim = given.model_merge, given.model_trim
    try:
        rule = Rule(RuleKind[merge.upper()], trim)
    except ParametersError:
        raise ValueError(
            f'model_merge is {merge!r} and model_trim is {trim}: trimmed_mean '
            'leaves out at least 1 at each end, and weighted_mean 0'
        ) from None
    models = []
    for name, file in zip(names, files, strict=True):
        if not MODEL_NAME.fullmatch(name):
            raise ValueError(
                f"model name {name[:120]!r}: use 1 to {NAME_CHARACTERS_MAX} letters, digits, '_', "
                "'-' or '.', starting with a letter or a digit"
            )
        try:
            blueprint = ModelTemplate(Path(file).expanduser().absolute())
        except ModelError as error:
            raise ValueError(str(error)) from None
        models.append(
            SharedModel(
                name,
                blueprint.architecture,
                blueprint.vector,
                Encoding[given.model_encoding.upper()],
                rule,
                given.model_merge_at,
            )
        )
    return tuple(models)


def trials_from(values: Mapping[str, Any]) -> dict[str, frozenset[str]]:
    """
    Return the names of the inference nodes that evaluate each model's versions.

    :raises ValueError: an entry names a model that the robot does not share.
    """
    nodes: dict[str, set[str]] = {str(name): set() for name in values['models']}
    for entry in values['model_trials']:
        model, _, node = str(entry).partition('/')
        if model not in nodes or not node:
            raise ValueError(
                f'model_trials has {entry!r}: give <model>/<node>, with one of the models '
                f'{", ".join(nodes) or "(there are none)"}'
            )
        nodes[model].add(node)
    return {model: frozenset(names) for model, names in nodes.items()}
