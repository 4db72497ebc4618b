swarm: depot
robots: 3

consensus:
  # Slow timers keep the leader in office on a busy machine, and idle robots cheap.
  election_ticks: 100
  heartbeat_ticks: 20
  # A robot keeps its work even if it stalls.
  tasks_duty: 10 min
  tasks_silence: 10 min
  mission_lease: 10 min
  memory: true
  missions:
    - swarm_testing.mission_code:ten_steps
    - again=swarm_testing.mission_code:until_told
    - swarm_testing.mission_code:decide
    - swarm_testing.mission_code:crane_task
  activities:
    - swarm_testing.mission_code:step
    - ask=action:decide:swarm_consensus/action/Decide

subjects:
  sign: {labels: [stop, go, yield], quorum: all, deadline: 1 h, evidence_age_max: 0}
  hasty_sign: {labels: [stop, go, yield], quorum: all, deadline: 0.5 s, evidence_age_max: 0}
  weather: {labels: [dry, wet], level: fused, quorum: all, deadline: 1 h, evidence_age_max: 0,
            correlation: 0, confidence: 0.8}
  animal: {labels: [cat, dog, fox], level: agreed, deadline: 1 h, evidence_age_max: 0}
  goal: {level: agreed, support: 1}
  tank: {numbers: [height], tolerance: 0.05, quorum: all, deadline: 1 h, evidence_age_max: 0,
         correlation: 0}

streams:
  orders: {}
  scans: {copies: 2, acks: 2}

memories:
  secret: {shared: false}

schedules:
  new_year: {cron: '0 0 1 1 *', mission: fireworks}

agents:
  grants: ["propose:lights"]
