# Scenarios for `promtool test rules` (test_endpoint.py). A series is `metric robot labels`, with one
# value every 10 s in promtool's notation. `alerts` lists all that fire at any time up to `until`.
transfers, of which scrapes see some:
  series:
    has_quorum a: 1 0 1 1 0 1x60
    has_quorum b: 1 0 1 1 0 1x60
    leader_changes_total a: 1+1x60
    quorum_losses_total a: 0x60
  until: 10m
  alerts: []
a leader shuts down cleanly for five minutes:
  series:
    up a: 1 0x30 1x60
    up b: 1x90
    has_quorum b: 1x90
    peer_left b peer="a": _ 1x30 stale
    findings b code="no-spare-voter" severity="warning": _ 1x30 stale
  until: 15m
  alerts: []
a robot that is out of service is switched off:
  series: {up a: 1 0x20, up b: 1x20, has_quorum b: 1x20, 'peer_out_of_service b peer="a"': 1x20}
  until: 2m
  alerts: []
a robot crashes:
  series: {up a: 1 0x20, up b: 1x20, has_quorum b: 1x20, 'peer_left b peer="c"': 1x20}
  until: 2m
  alerts: [SwarmRobotDown]
the quorum is lost:
  series:
    has_quorum a: 1 0x20
    has_quorum b: 1 0x20
    findings a code="no-quorum" severity="error": _ 1x20
  until: 3m
  alerts: [SwarmNoQuorum]
one robot is cut off:
  series: {has_quorum a: 1 0x20, has_quorum b: 1x20}
  until: 2m
  alerts: [SwarmRobotCutOff]
the only robot hangs:
  series: {up a: 1x20, live a: 1 0x20, has_quorum a: 1 stale}
  until: 2m
  alerts: [SwarmRobotStuck, SwarmNoStatus]
a robot is never activated:
  series: {active a: 0x40}
  until: 6m
  alerts: [SwarmRobotInactive]
three elections:
  series: {quorum_losses_total a: 0x90 1 2 3x90}
  until: 30m
  alerts: []
four elections:
  series: {quorum_losses_total a: 0x90 1 2 3 4x10}
  until: 17m
  alerts: [SwarmUnstableQuorum]
an error lasts:
  series: {'findings a code="name-conflict" severity="error"': 1x20}
  until: 2m
  alerts: [SwarmError]
a warning lasts:
  series: {'findings a code="no-spare-voter" severity="warning"': 1x70}
  until: 11m
  alerts: [SwarmWarning]
a healthy robot at work:
  series:
    disk_write_duration_seconds_bucket a le="0.25": 0+1000x90
    disk_write_duration_seconds_bucket a le="0.5": 0+1001x90
    disk_write_duration_seconds_bucket a le="+Inf": 0+1001x90
    link_loss_ratio a peer="b" direction="in": 0.1x90
    frames_refused_total a reason="foreign": 0+5x90
    frames_refused_total a reason="forged": 0 1x90
    decisions_total a level="fused" status="decided": 0+50x90
    decisions_total a level="fused" status="undecided": 0+50x90
    decisions_total a level="fused" status="no_quorum": 0+1x90
    stops a: 0x90
    live a: 1x90
    active a: 1x90
  until: 15m
  alerts: []
a slow disk:
  series:
    disk_write_duration_seconds_bucket a le="0.25": 0+90x70
    disk_write_duration_seconds_bucket a le="0.5": 0+100x70
    disk_write_duration_seconds_bucket a le="+Inf": 0+100x70
  until: 11m
  alerts: [SwarmSlowDisk]
a lossy link:
  series: {'link_loss_ratio a peer="b" direction="in"': 0.4x40}
  until: 6m
  alerts: [SwarmLossyLink]
a robot with other keys:
  series: {'frames_refused_total a reason="forged"': 0+5x40}
  until: 6m
  alerts: [SwarmFramesRefused]
decisions fail:
  series:
    decisions_total a level="agreed" status="decided": 0+5x70
    decisions_total a level="agreed" status="no_quorum": 0+1x70
  until: 11m
  alerts: [SwarmDecisionsFail]
a stop:
  series: {stops a: 0 1 1}
  until: 20s
  alerts: [SwarmStopped]
work does not get done:
  series:
    findings a code="task-impossible" severity="warning": 1x70
    findings a code="tasks-stalled" severity="warning": 1x70
    findings a code="mission-failed" severity="warning": 1x70
  until: 11m
  alerts: [SwarmWorkNotDone]
a worker is paused:
  series: {'findings a code="worker-paused" severity="warning"': 1x70}
  until: 11m
  alerts: [SwarmWorkerImpaired]
