"""
A decided model version, with everything needed to rebuild its parameters.

It is stored as the decision's value, so it has a canonical encoding and is validated like any input
from a peer.
"""

from __future__ import annotations

import struct

from swarm_consensus.core.base.blobs import Blob
from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.base.values import value
from swarm_consensus.features.models.protocol.contributions import ROBOTS_MAX, ContributionManifest
from swarm_consensus.features.models.protocol.merge import Rule, RuleKind
from swarm_consensus.features.models.protocol.quantise import Encoding

# Format, rule, trim, architecture, base, result size and root, contribution count; big-endian.
_HEAD = struct.Struct('>BBH32s32sI32sH')
# Per-contribution fields: version, weight, encoding, update size and root, and the length of the
# robot name that follows.
_ENTRY = struct.Struct('>QdBI32sH')
_FORM = 1


@value
class ModelVersion:
    """
    Parameters that the swarm has decided to run.

    :param architecture: 32-byte hash of the architecture.
    :param base: root hash of the previous parameters.
    :param rule: rule used to merge the contributions.
    :param contributions: contributions to the base, sorted by robot.
    :param result: the merged parameters in their canonical form.
    :raises ParametersError: a field is out of bounds.
    """

    architecture: bytes
    base: bytes
    rule: Rule
    contributions: tuple[ContributionManifest, ...]
    result: Blob

    def __post_init__(self) -> None:
        robots = [manifest.robot for manifest in self.contributions]
        if robots != sorted(set(robots)):
            raise ParametersError('the contributions are not in the order of their robots')
        if not self.rule.contributions_min <= len(robots) <= ROBOTS_MAX:
            raise ParametersError(f'{len(robots)} contributions for {self.rule}')
        for manifest in self.contributions:
            if manifest.base != self.base or manifest.architecture != self.architecture:
                raise ParametersError(
                    f'the contribution of {manifest.robot} is not based on the base parameters'
                )

    def encoded(self) -> bytes:
        """Return the canonical encoding of the version."""
        parts = [
            _HEAD.pack(
                _FORM,
                self.rule.kind.value,
                self.rule.trim,
                self.architecture,
                self.base,
                self.result.size,
                self.result.root,
                len(self.contributions),
            )
        ]
        for manifest in self.contributions:
            name, update = manifest.robot.encode(), manifest.update
            parts.append(
                _ENTRY.pack(
                    manifest.version,
                    manifest.weight,
                    manifest.encoding.value,
                    update.size,
                    update.root,
                    len(name),
                )
            )
            parts.append(name)
        return b''.join(parts)


def version_from(data: bytes) -> ModelVersion:
    """
    Decode the version from a decision's value.

    :raises ParametersError: the value is not a valid version.
    """
    try:
        form, kind, trim, architecture, base, size, root, count = _HEAD.unpack_from(data)
        if form != _FORM or count > ROBOTS_MAX:
            raise ParametersError(f'invalid header: format {form}, {count} contributions')
        at = _HEAD.size
        contributions = []
        for _ in range(count):
            number, weight, encoding, bytes_, leaf, length = _ENTRY.unpack_from(data, at)
            at += _ENTRY.size + length
            contributions.append(
                ContributionManifest(
                    data[at - length : at].decode(),
                    number,
                    base,
                    architecture,
                    weight,
                    Encoding(encoding),
                    Blob(bytes_, leaf),
                )
            )
        if at != len(data):
            raise ParametersError(f'{len(data) - at} trailing bytes after the version')
        return ModelVersion(
            architecture, base, Rule(RuleKind(kind), trim), tuple(contributions), Blob(size, root)
        )
    except (struct.error, ValueError) as error:
        raise ParametersError(f'invalid model version: {error}') from error
