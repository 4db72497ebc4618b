# Alert rules for swarm_consensus. The manual's page monitoring.md explains them.
groups:
  - name: swarm_consensus
    rules:
      - alert: SwarmNoQuorum
        expr: max by (swarm) (swarm_consensus_has_quorum) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: No robot of {{ $labels.swarm }} that Prometheus reaches has a quorum.
          description: Nothing can be committed. Start or reconnect the voters; `swarm doctor` says why one is not heard.

      - alert: SwarmRobotCutOff
        expr: |
          swarm_consensus_has_quorum == 0
          and on (swarm) max by (swarm) (swarm_consensus_has_quorum) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.robot }} has no quorum, but other robots of {{ $labels.swarm }} have one.'
          description: Run `swarm doctor` on this robot.

      # The other robots report a clean shutdown, and a robot that is out of service.
      - alert: SwarmRobotDown
        expr: |
          up{job="swarm_consensus"} == 0
          unless on (swarm, robot) label_replace(swarm_consensus_peer_left, "robot", "$1", "peer", "(.*)")
          unless on (swarm, robot) label_replace(swarm_consensus_peer_out_of_service, "robot", "$1", "peer", "(.*)")
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Prometheus cannot scrape {{ $labels.robot }} of {{ $labels.swarm }}.
          description: The robot has crashed or is out of reach, or its endpoint cannot listen.

      # Without a status there is no has_quorum, so SwarmNoQuorum cannot fire.
      - alert: SwarmNoStatus
        expr: |
          count by (swarm) (up{job="swarm_consensus"})
          unless on (swarm) swarm_consensus_has_quorum
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No robot of {{ $labels.swarm }} reports a status.
          description: All robots are off, out of reach, inactive or stuck. The state of the swarm is unknown.

      - alert: SwarmRobotStuck
        expr: swarm_consensus_live == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: The node of {{ $labels.robot }} hangs.
          description: Its /livez says what hangs. Check the disk, then restart the robot.

      - alert: SwarmRobotInactive
        expr: swarm_consensus_active == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node of {{ $labels.robot }} is configured but not active.
          description: The robot takes no part in the swarm until its lifecycle manager activates it.

      # An orderly handover changes the leader, but is no loss of the quorum.
      - alert: SwarmUnstableQuorum
        expr: increase(swarm_consensus_quorum_losses_total[15m]) > 3.5
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.robot }} has lost its quorum more than 3 times in 15 minutes.'
          description: Check the loss of the links and the load of the leader, or raise election_ticks.

      - alert: SwarmError
        expr: swarm_consensus_findings{severity="error", code!="no-quorum"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.robot }} reports {{ $labels.code }}.'
          description: '`swarm doctor` says how to fix it.'

      # All robots report these, and have already waited for them to pass.
      - alert: SwarmWorkNotDone
        expr: count by (swarm, code) (swarm_consensus_findings{code=~"task-impossible|(tasks|mission)-(failed|stalled)"})
        labels: {severity: warning}
        annotations:
          summary: 'Work of {{ $labels.swarm }} does not get done: {{ $labels.code }}.'
          description: '`swarm doctor` names the task or mission. `swarm acknowledge` clears a failure.'

      - alert: SwarmWorkerImpaired
        expr: swarm_consensus_findings{code=~"worker-(silent|suspect|paused)"} > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.robot }} reports {{ $labels.code }}.'
          description: '`swarm doctor` gives the reason.'

      - alert: SwarmWarning
        expr: count by (swarm, code) (swarm_consensus_findings{severity="warning", code!~"task-impossible|(tasks|mission)-(failed|stalled)|worker-(silent|suspect|paused)"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Robots of {{ $labels.swarm }} report {{ $labels.code }}.
          description: '`swarm doctor` names the robots, and says how to fix it.'

      - alert: SwarmSlowDisk
        expr: histogram_quantile(0.99, rate(swarm_consensus_disk_write_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 1 % of the disk writes of {{ $labels.robot }} take over 250 ms.
          description: The robot decides nothing during a write. Move storage.folder to a faster disk.

      - alert: SwarmLossyLink
        expr: avg_over_time(swarm_consensus_link_loss_ratio{direction="in"}[2m]) > 0.3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.robot }} misses more than 30 % of the datagrams of {{ $labels.peer }}.'
          description: Check the radio and the MTU with `swarm doctor`.

      - alert: SwarmFramesRefused
        expr: rate(swarm_consensus_frames_refused_total{reason=~"forged|impostor|malformed|oversize"}[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.robot }} keeps refusing {{ $labels.reason }} frames.'
          description: A robot has other keys or settings, or another program sends frames.

      - alert: SwarmDecisionsFail
        expr: |
          sum by (swarm, level) (rate(swarm_consensus_decisions_total{status=~"no_quorum|refused|unknown"}[5m]))
          / sum by (swarm, level) (rate(swarm_consensus_decisions_total[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 10 % of the {{ $labels.level }} decisions of {{ $labels.swarm }} fail.
          description: Each message on the topic `decision` has the reason.

      - alert: SwarmStopped
        expr: max by (swarm) (swarm_consensus_stops) > 0
        labels: {severity: info}
        annotations:
          summary: A fleet stop holds in {{ $labels.swarm }}.
          description: '`swarm stop --look` says which robots are at rest.'
