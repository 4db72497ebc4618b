"""
Per-robot exchange state of one model: contributions, current version, missing blobs.

Decisions set the current version. This module determines the blobs and work needed to obtain it
locally, and the contributions available for a new version. It moves no data: `transfer` fetches
blobs, and the handler of `Make` reads, merges and stores them.

A robot builds the current version from the base and the contributions listed in the decision, and
verifies the result against the decision. If it lacks the base because it was offline, or the
contributions do not arrive in time, it fetches the result, which the decision also names.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence

from swarm_consensus.core.base.blobs import Blob
from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.base.reasons import TOO_FEW_CONTRIBUTIONS
from swarm_consensus.core.base.values import value
from swarm_consensus.features.models.protocol.contributions import (
    ContributionManifest,
    Contributions,
)
from swarm_consensus.features.models.protocol.merge import Rule
from swarm_consensus.features.models.protocol.version import ModelVersion, version_from
from swarm_consensus.inference.parameters.architecture import Architecture


@value
class Want:
    """Request to fetch a blob; call `arrived` when it is complete."""

    blob: Blob
    sources: tuple[str, ...]


@value
class ForgetBlob:
    """A blob that is no longer needed."""

    blob: Blob


@value
class Make:
    """
    Request to merge contributions into the base and store the result; all blobs are local.

    :param wanted: expected result; None when building a candidate for a new version.
    """

    base: Blob
    contributions: tuple[ContributionManifest, ...]
    rule: Rule
    wanted: Blob | None


@value
class Ready:
    """
    Notification that the current version is available locally and can be run.

    :param revision: revision of the decision; 0 for the parameters from the model file.
    :param version: the decided version; None if the revision is 0.
    """

    revision: int
    result: Blob
    version: ModelVersion | None


@value
class ContributionApplied:
    """Notification that the current version includes this robot's contribution."""

    version: int


@value
class Refused:
    """Human-readable report of invalid data from a peer."""

    text: str


Effect = Want | ForgetBlob | Make | Ready | ContributionApplied | Refused


@value
class ExchangeConfig:
    """
    Settings of one model.

    :param rule: merge rule for new versions.
    :param patience_ticks: how long to wait for a version's contributions before fetching its result
        instead.
    """

    rule: Rule = Rule()
    patience_ticks: int = 500


class Exchange:
    """
    State machine for the exchange of one model.

    :param robot: name of this robot.
    :param initial: blob of the parameters in the model file.
    :param here: returns whether a blob is completely stored.
    :ivar refused: number of rejected contributions and decisions, by kind.
    """

    def __init__(
        self,
        config: ExchangeConfig,
        robot: str,
        architecture: Architecture,
        initial: Blob,
        here: Callable[[Blob], bool],
    ) -> None:
        self._config = config
        self._robot = robot
        self._architecture = architecture
        self._is_here = here
        self.refused: Counter[str] = Counter()
        self._contributions = Contributions()
        self._size = initial.size
        # The decided version. An older one may keep running until it is available.
        self._revision = 0
        self._version: ModelVersion | None = None
        self._result = initial
        # The newest version available locally, which is the base for building the next.
        self._last = initial
        self._ready = True
        self._fetching: set[Blob] = set()
        # Cache of complete blobs, because checking all chunks of a blob is slow.
        self._found: set[Blob] = set()
        # Contributions that do not decode to a valid update.
        self._spoiled: set[tuple[str, int]] = set()
        self._trying = False
        self._making = False
        self._making_failed = False
        self._waited_ticks = 0
        self._effects: list[Effect] = [Ready(0, initial, None)]

    # -- state -------------------------------------------------------------------------------------

    @property
    def revision(self) -> int:
        """Return the revision of the current decision, or 0 if there is none."""
        return self._revision

    @property
    def result(self) -> Blob:
        """Return the blob of the current parameters."""
        return self._result

    @property
    def ready(self) -> bool:
        """Whether the current parameters are available locally."""
        return self._ready

    @property
    def waiting(self) -> bool:
        """Whether ticks are needed because the current version is still missing."""
        return not self._ready

    @property
    def known(self) -> tuple[ContributionManifest, ...]:
        """Return each robot's newest contribution to the current parameters."""
        base = self._result.root
        return tuple(each for each in self._contributions if each.base == base)

    @property
    def complete(self) -> tuple[ContributionManifest, ...]:
        """Return the known contributions whose updates are available locally."""
        return tuple(
            each
            for each in self.known
            if (each.robot, each.version) not in self._spoiled and self._here(each.update)
        )

    @property
    def own(self) -> ContributionManifest | None:
        """Return this robot's contribution to the current parameters, to be announced."""
        own = self._contributions.get(self._robot)
        return own if own is not None and own.base == self._result.root else None

    @property
    def blobs(self) -> tuple[Blob, ...]:
        """Return the blobs in use; all others may be discarded."""
        used = [self._last, self._result, *(each.update for each in self.known)]
        if self._version is not None:
            used += [each.update for each in self._version.contributions]
        return tuple(dict.fromkeys(used))

    def _here(self, blob: Blob) -> bool:
        if blob in self._fetching:
            return False
        if blob not in self._found and self._is_here(blob):
            self._found.add(blob)
        return blob in self._found

    # -- contributions ----------------------------------------------------------------------------

    def hear(self, manifest: ContributionManifest) -> bool:
        """Accept a robot's contribution; return False if it is invalid or not new."""
        objection = manifest.objection(self._architecture)
        if objection:
            self.refused['CONTRIBUTION'] += 1
            self._effects.append(
                Refused(f'contribution {manifest.version} of {manifest.robot}: {objection}')
            )
            return False
        if (manifest.robot, manifest.version) in self._spoiled:
            return False
        before = self._contributions.get(manifest.robot)
        if not self._contributions.join(manifest):
            return False
        if before is not None and before.update != manifest.update:
            self._drop(before.update)
        if manifest.base == self._result.root:
            self._fetch(manifest.update, manifest.robot)
        return True

    def may_propose(self, contributions_min: int) -> bool:
        """Return whether `propose` would succeed; the negative case is cheap."""
        if not self._ready or self._trying or len(self.known) < contributions_min:
            return False
        return len(self.complete) >= max(contributions_min, self._config.rule.contributions_min)

    def propose(self, contributions_min: int) -> str:
        """
        Emit a Make that builds a new version from all complete contributions.

        :returns: the reason for failure, or '' on success.
        """
        if not self._ready:
            return 'the current parameters have not arrived yet'
        if self._trying:
            return 'a merge is already in progress'
        complete = self.complete
        needed = max(contributions_min, self._config.rule.contributions_min)
        if len(complete) < needed:
            robots = ', '.join(each.robot for each in complete) or 'of nobody'
            return TOO_FEW_CONTRIBUTIONS.format(count=len(complete), robots=robots, needed=needed)
        self._trying = True
        self._effects.append(Make(self._result, complete, self._config.rule, None))
        return ''

    # -- decisions --------------------------------------------------------------------------------

    def decided(self, revision: int, value: bytes) -> None:
        """Record the current decision; an invalid one leaves the version unchanged."""
        if revision <= self._revision:
            return
        try:
            version = version_from(value)
            objection = self._objection(version)
        except ParametersError as error:
            objection = str(error)
        if objection:
            # All robots validate the same bytes, so the others reject it too.
            self._revision = revision
            self.refused['DECISION'] += 1
            self._effects.append(Refused(f'decision {revision} on the model: {objection}'))
            return
        for blob in self._fetching:
            self._effects.append(ForgetBlob(blob))
        self._fetching.clear()
        self._revision = revision
        self._version = version
        self._result = version.result
        self._ready = False
        self._making = self._making_failed = False
        self._spoiled.clear()
        self._found.clear()
        self._waited_ticks = 0
        for manifest in version.contributions:
            if manifest.robot == self._robot:
                self._effects.append(ContributionApplied(manifest.version))
        for manifest in self.known:
            self._fetch(manifest.update, manifest.robot)
        self._go_on()

    def _objection(self, version: ModelVersion) -> str:
        if version.architecture.hex() != self._architecture.hash:
            return (
                f'it is for the architecture {version.architecture.hex()[:12]}, and this robot has '
                f'{self._architecture.hash[:12]}'
            )
        if version.result.size != self._size:
            return f'its result has {version.result.size} bytes instead of {self._size}'
        for manifest in version.contributions:
            if objection := manifest.objection(self._architecture):
                return f'contribution of {manifest.robot}: {objection}'
        return ''

    # -- obtaining the current version -------------------------------------------------------------

    def arrived(self, blob: Blob) -> None:
        """Record that a blob has arrived completely."""
        self._fetching.discard(blob)
        if not self._ready:
            self._go_on()

    def malformed(self, blob: Blob) -> None:
        """Record that a blob is inconsistent and cannot be fetched."""
        self._fetching.discard(blob)
        self.refused['MALFORMED'] += 1
        self._effects.append(Refused(f'blob {blob.root.hex()[:12]} is inconsistent'))

    def made(
        self,
        make: Make,
        result: Blob | None,
        reason: str = '',
        spoiled: ContributionManifest | None = None,
    ) -> None:
        """
        Record the outcome of a Make.

        :param result: the stored result, or None if the merge failed.
        :param reason: reason for the failure.
        :param spoiled: contribution that caused the failure; it is excluded from later versions.
        """
        if spoiled is not None:
            self._spoiled.add((spoiled.robot, spoiled.version))
            self.refused['CONTRIBUTION'] += 1
            self._effects.append(
                Refused(f'contribution {spoiled.version} of {spoiled.robot}: {reason}')
            )
        elif result is None:
            self._look_again()
        elif result in self._fetching:
            # A fetch of the same blob is in progress; cancel it.
            self._fetching.discard(result)
            self._effects.append(ForgetBlob(result))
        if make.wanted is None:
            self._trying = False
            return
        if make.wanted != self._result or self._ready:
            return
        self._making = False
        if result != make.wanted:
            self._making_failed = True
            self.refused['MERGE'] += 1
            self._effects.append(
                Refused(
                    f'version {self._revision} could not be made here, its result is fetched: '
                    + (reason or 'the merge result differs from the decided one')
                )
            )
        self._go_on()

    def lost(self, blob: Blob) -> None:
        """Record that a stored blob is corrupt."""
        self._look_again()
        if blob == self._result and not self._here(blob):
            self._ready = False
            self._go_on()

    def _look_again(self) -> None:
        """Refetch the contributions that are corrupt on disk."""
        self._found.clear()
        for manifest in self.known:
            self._fetch(manifest.update, manifest.robot)

    def tick(self, ticks: int) -> None:
        """Advance the timeout while the current version is missing."""
        if self._ready or self._waited_ticks > self._config.patience_ticks:
            return
        self._waited_ticks += ticks
        if self._waited_ticks > self._config.patience_ticks:
            self._go_on()

    def _go_on(self) -> None:
        """Take the next step toward obtaining the current version."""
        if self._here(self._result):
            self._ready = True
            self._last = self._result
            self._effects.append(Ready(self._revision, self._result, self._version))
            return
        version = self._version
        can_make = (
            version is not None
            and not self._making_failed
            and version.base == self._last.root
            and self._here(self._last)
        )
        if version is None or not can_make:
            self._fetch(self._result, '')
            return
        missing = [each for each in version.contributions if not self._here(each.update)]
        for manifest in missing:
            self._fetch(manifest.update, manifest.robot)
        if not missing and not self._making:
            self._making = True
            self._effects.append(
                Make(self._last, version.contributions, version.rule, self._result)
            )
        elif missing and self._waited_ticks > self._config.patience_ticks:
            self._fetch(self._result, '')

    def _fetch(self, blob: Blob, source: str) -> None:
        if blob not in self._fetching and not self._here(blob):
            self._fetching.add(blob)
            self._effects.append(Want(blob, (source,) if source else ()))

    def _drop(self, blob: Blob) -> None:
        """Stop fetching a blob unless it is still needed."""
        if blob in self._fetching and blob not in self.blobs:
            self._fetching.discard(blob)
            self._effects.append(ForgetBlob(blob))

    def take(self) -> Sequence[Effect]:
        """Return the effects queued since the last call, in order."""
        if not self._effects:
            return ()
        effects, self._effects = self._effects, []
        return effects
