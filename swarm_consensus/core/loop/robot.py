"""
The loop of one robot: frames, beliefs and requests in; frames, log writes and decisions out.

The runtime has no thread, and does its I/O through the ports of core/loop/values/ports.py. Its
caller, which is driver.py or the simulation, runs it like this::

    while running:
        publish(runtime.step(inputs))
        runtime.flush()
        inputs = wait_for_inputs(runtime.sleep_ns())
    runtime.announce_shutdown()
    runtime.close()

This file holds the order of the work. The state belongs to the parts, which builder.py creates.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, TypeVar

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.runtime.late_outputs import WITH_AGE, add_lateness
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.log.state.replicated import ReplicatedState
from swarm_consensus.core.loop.builder import build_robot
from swarm_consensus.core.loop.core_builder import BootOptions
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.notices import pause_notice
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import (
    FrameArrived,
    Input,
    Outdated,
    Output,
    RestartRequired,
)

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.keyring import Keyring

FeatureT = TypeVar('FeatureT', bound=Feature)


class RobotRuntime:
    """
    The runtime of one robot, for one boot. It is not thread-safe unless a method says so.

    :param options: the fields of `BootOptions`, and the arguments that features declare.
    :ivar features: the robot's features.
    :ivar disk: the storage, which signals when it is writing.
    """

    def __init__(self, config: RuntimeConfig, **options: Any) -> None:
        self._core, self._parts = build_robot(config, BootOptions.from_keywords(options))
        self.features = self._parts.features
        self.disk = self._parts.disk
        # Once set, the robot sends and writes nothing more in this boot.
        self._stopped = False

    def step(self, inputs: Sequence[Input]) -> list[Output]:
        """Process the inputs, run all due work, and return the outputs to publish."""
        outputs: list[Output] = []
        if self._stopped:
            return outputs
        core = self._core
        parts = self._parts

        # 1. Advance the timers.
        now_ns = parts.clock.now_ns()
        parts.allowances.begin_step(now_ns, core.raft.leader)
        core.sender.begin_step(now_ns)
        earlier_notice = core.sender.commit_notice
        time_passed = parts.timer.advance(now_ns)
        if time_passed and (pause_ns := core.members.pauses.on_step(now_ns)):
            core.members.excuse_silence(pause_ns)
            outputs.append(pause_notice('this robot', pause_ns))
        ticked = time_passed and not (inputs and parts.timer.can_skip_tick(now_ns))

        # 2. Receive. Heartbeats, frames for other robots and most evidence need no further work.
        has_work = not inputs or self._receive(inputs, now_ns, outputs)
        if self._stopped:
            return outputs
        if parts.timer.is_quiet and not outputs and self._may_rest(now_ns):
            self._exchange_heartbeats(now_ns, outputs)
            return outputs
        if not (has_work or time_passed) and self._can_keep_sleeping(now_ns):
            core.touched.clear()
            return outputs

        # 3. Step the protocols. After a boot they wait for the check for a duplicate robot name.
        parts.timer.begin_work(ticked)
        if ticked:
            self._on_tick(now_ns, outputs)
            parts.reach.step(now_ns, outputs)
            if self._stopped:
                return outputs
        parts.transfers.forward_pending(now_ns, outputs)
        if not core.members.name_claim.probing:
            self._step_protocols(ticked, now_ns, outputs)
            if self._stopped:
                return outputs
        core.touched.clear()

        # 4. Send. If no append has carried a commit notice during this step, send it by itself.
        if earlier_notice is not None and earlier_notice is core.sender.commit_notice:
            self.flush()
        core.sender.send(acks=True)

        # 5. Report timeouts and the status.
        if ticked:
            for feature in parts.hooks.expire:
                if not feature.dormant:
                    feature.expire(now_ns, outputs)
        parts.reporter.report(ticked, now_ns, outputs)

        # 6. Tell the answers as of now: the step may have waited for the disk.
        if outputs and any(isinstance(output, WITH_AGE) for output in outputs):
            begun_ns = now_ns
            now_ns = parts.clock.now_ns()
            add_lateness(outputs, core.coordinator.policies, now_ns - begun_ns)
        parts.answers.tell(now_ns, outputs)
        return outputs

    def _receive(self, inputs: Sequence[Input], now_ns: int, outputs: list[Output]) -> bool:
        """Pass each input to the part that handles it; return whether any needs further work."""
        parts = self._parts
        has_work = False
        has_request = False
        for item in inputs:
            if type(item) is FrameArrived:
                has_work |= parts.frame_receiver.receive(item, now_ns, outputs)
                if parts.frame_receiver.must_stop:
                    self._stopped = True
                    break
            else:
                parts.request_dispatcher.dispatch(item, now_ns, outputs)
                has_work = True
                has_request = True
        if has_request or parts.frame_receiver.has_news:
            parts.frame_receiver.has_news = False
            parts.timer.end_rest()
        return has_work

    def _may_rest(self, now_ns: int) -> bool:
        """Return whether nothing has changed and nothing is due, except for Raft's heartbeats."""
        parts = self._parts
        return (
            parts.timer.is_only_raft_due(now_ns)
            and not parts.evidence.needs_step
            and self._core.raft.is_idle(applied=self._core.state.index)
            and parts.reporter.is_current_with_quorum(now_ns)
        )

    def _exchange_heartbeats(self, now_ns: int, outputs: list[Output]) -> None:
        """Send Raft's heartbeat or the response to it, which is all that a resting robot does."""
        if self._core.raft.has_effects:
            self._parts.raft_driver.process_effects(now_ns, outputs)
            self._core.sender.send()
        self._parts.timer.cancel_wake_up()

    def _can_keep_sleeping(self, now_ns: int) -> bool:
        """Return whether no timer is due, and any new evidence can wait for the planned wake-up."""
        parts = self._parts
        if not parts.timer.is_before_wake_up(now_ns) or parts.evidence.needs_step:
            return False
        if not self._core.touched:
            return True
        return parts.subjects.can_defer_evaluation(parts.timer.planned_ticks)

    def _step_protocols(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Turn evidence into proposals, and committed entries into decisions."""
        sender = self._core.sender
        parts = self._parts
        if parts.subjects.restored_decisions:
            parts.subjects.publish_restored_decisions(now_ns, outputs)
        parts.swim.step(sender, now_ns, outputs)

        # Send this robot's beliefs, fuse the evidence, and propose the verdicts to the log.
        parts.evidence.send_pending(sender, now_ns)
        parts.subjects.evaluate_due(ticked, now_ns, outputs)

        # Persist, send and apply, in the order that core/log/raft/effects.py requires.
        parts.raft_driver.process_effects(now_ns, outputs)
        if reason := parts.raft_driver.decoder.outdated_reason:
            self._stop(Outdated(reason), outputs)
            return
        if self._core.log_writer.has_found_loss and self._uses_agreed_level():
            # That level reads at boot whether it has forgotten its statements.
            self._stop(RestartRequired(self._core.boot.incarnation, ''), outputs)
            return
        if parts.raft_driver.propose_time(now_ns):
            parts.raft_driver.process_effects(now_ns, outputs)

        self._step_features(ticked, now_ns, outputs)

    def _uses_agreed_level(self) -> bool:
        return any(policy.level is Level.AGREED for policy in self._core.config.policies)

    def _step_features(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Step each feature. If it proposes commands, pass them to Raft and step it again."""
        proposals = self._core.proposals
        for feature in self._parts.hooks.step:
            if feature.dormant:
                continue
            for _ in range(feature.rounds_max):
                count_before = proposals.proposed_count
                feature.step(ticked, now_ns, outputs)
                if proposals.proposed_count == count_before:
                    break
                self._parts.raft_driver.process_effects(now_ns, outputs)

    # -- periodic work -----------------------------------------------------------------------------

    def _on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Update which peers are alive, send the periodic messages, and tick the features."""
        core = self._core
        parts = self._parts
        members = core.members
        parts.lost_logs.report_new(core.raft.tracker.followers_without_log, outputs)
        if members.name_claim.finish_probe_if_due(now_ns, parts.boot_history.reporters):
            self._join_swarm(now_ns, outputs)
            if self._stopped:
                return

        members.expire(now_ns)
        core.sender.overlay.update(now_ns)
        parts.beat.run_if_due(now_ns, is_quiet=parts.timer.is_quiet)
        parts.evidence.present.update(members.alive(now_ns), members.left)
        if members.name_claim.probing:
            return

        parts.announcer.send_lack_of_evidence(now_ns)
        for feature in parts.hooks.on_tick:
            if not feature.dormant:
                feature.on_tick(now_ns, outputs)

    def _join_swarm(self, now_ns: int, outputs: list[Output]) -> None:
        """Start to serve requests, unless the peers remember more of this robot than its disk."""
        restart = self._parts.boot_history.required_restart()
        if restart is not None:
            self._stop(restart, outputs)
            return
        if not self._core.members.name_claim.has_heard_all:
            self._core.raft.elector.randomize_next_term()
        self._parts.request_dispatcher.dispatch_queued(now_ns, outputs)

    # -- between steps -----------------------------------------------------------------------------

    def flush(self) -> None:
        """
        Send the messages held back for batching; call it before the thread sleeps.

        Otherwise followers learn of new commits only with the next message.
        """
        if self._stopped or self._parts.raft_driver.is_commit_notice_delayed():
            return
        if self._core.sender.send_commit_notice():
            self._parts.timer.cancel_wake_up()

    def sleep_ns(self) -> int:
        """Return how long the runtime can sleep if no input arrives."""
        if self._stopped:
            return SECOND
        return self._parts.timer.sleep_ns(self._parts.clock.now_ns())

    def send_keepalive(self) -> None:
        """Send heartbeats during a slow write; another thread calls it while `disk` is writing."""
        now_ns = self._parts.clock.now_ns()
        self._core.members.pauses.on_keepalive(now_ns)
        if not self._stopped and not self._core.members.name_claim.probing:
            self._parts.announcer.send_keepalive(now_ns)

    # -- shutdown ----------------------------------------------------------------------------------

    def announce_shutdown(self) -> None:
        """Notify the peers that this robot is leaving; only `close` may follow."""
        if not self._stopped and not self._core.members.name_claim.probing:
            self._parts.raft_driver.hand_over_leadership()
            self._parts.swim.leave(self._core.sender)
        self._stopped = True

    def close(self) -> None:
        """Release the storage; nothing else may be called afterwards."""
        self._stopped = True
        self.disk.close()

    def _stop(self, cause: Output, outputs: list[Output]) -> None:
        self._stopped = True
        outputs.append(cause)

    # -- queries -----------------------------------------------------------------------------------

    @property
    def state(self) -> ReplicatedState:
        """Return the replicated state as applied locally, for reading only."""
        return self._core.state

    @property
    def correlations(self) -> dict[str, float]:
        """Return the `correlation` in force, by the name of the policy."""
        return self._core.coordinator.policies.correlations()

    @property
    def fence_reason(self) -> str:
        """Return why this robot serves nothing in this boot, or '' if it is not fenced."""
        fence = self._parts.frame_receiver.fence
        return str(fence.fenced_finding or '') if fence else ''

    @property
    def keyring(self) -> Keyring | None:
        """Return the valid keys and their roles; None if the swarm has no keys."""
        return self._core.credentials.keyring

    def feature(self, kind: type[FeatureT]) -> FeatureT:
        """Return a feature, which is loaded if necessary."""
        return self.features.load(kind)
