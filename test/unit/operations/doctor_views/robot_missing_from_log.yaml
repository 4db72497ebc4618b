file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '64'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '64', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_1
    term: 2
    has_quorum: true
    quorum_size: 1
    robots:
    - robot: robot_1
      heard: true
      age_s: 0.2792
      state: alive
      role: leader
      part: voter
      leader: robot_1
      term: 2
      commit_index: 4
      applied_index: 4
      has_quorum: true
      bytes_per_second: 0
      classes: []
      refused_frames: 0
      lost: false
      health: 0
      admission: 'robot_2 is in swarm.yaml and not in the log: to change the members of the log, run `swarm
        members --robot robot_1 --add robot_2`'
      diagnosed: true
      incarnation: 1798727927258
    - robot: robot_2
      heard: true
      age_s: 0.1197
      state: alive
      role: pre_candidate
      part: ''
      leader: ''
      term: 0
      commit_index: 0
      applied_index: 0
      has_quorum: false
      bytes_per_second: 0
      classes: []
      refused_frames: 0
      lost: false
      health: 2
      admission: 'swarm.yaml lists robot_2, but it is not a member of the log: it receives no committed
        decisions and cannot commit any until it is added: `swarm members --robot robot_1 --add robot_2`'
      problem: 'makes no progress: its log has stopped at entry 0, 4 behind'
      diagnosed: true
      incarnation: 1798727866996
    links:
    - {first: robot_1, second: robot_2, hearing: both}
    parts: [[robot_1, robot_2]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    link_rows:
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1171, lag: null, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.093, lag: 0, problem: ''}
    findings:
    - code: no-quorum
      text: 'no quorum: 2 of 2 robots heard, 2 voters needed'
      fix: start or reconnect the voters; if most are gone for good, see `swarm recover`
      severity: error
      robots: [robot_2]
    - code: members-differ
      text: 'robot_2 is in swarm.yaml and not in the log: to change the members of the log, run `swarm
        members --robot robot_1 --add robot_2`'
      robots: [robot_1]
    - code: members-differ
      text: 'swarm.yaml lists robot_2, but it is not a member of the log: it receives no committed decisions
        and cannot commit any until it is added: `swarm members --robot robot_1 --add robot_2`'
      robots: [robot_2]
    - code: no-progress
      text: 'makes no progress: its log has stopped at entry 0, 4 behind'
      fix: check the loss of its links, its disk and the budgets
      robots: [robot_2]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 10
      machine:
        time_ns: 1798727951549985436
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82786082816
        write_s: 0.0343
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0176
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 20
      machine:
        time_ns: 1798727950700626622
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82780991488
        write_s: 0.0344
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.004
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.0947}
    view:
      swarm: ward
      leader: robot_1
      term: 2
      has_quorum: true
      quorum_size: 1
      robots:
      - robot: robot_1
        heard: true
        age_s: 1.2157
        state: alive
        role: leader
        part: voter
        leader: robot_1
        term: 2
        commit_index: 4
        applied_index: 4
        has_quorum: true
        bytes_per_second: 0
        classes: []
        refused_frames: 0
        lost: false
        health: 0
        admission: 'robot_2 is in swarm.yaml and not in the log: to change the members of the log, run
          `swarm members --robot robot_1 --add robot_2`'
        diagnosed: true
        incarnation: 1798727927258
      - robot: robot_2
        heard: true
        age_s: 0.2673
        state: alive
        role: pre_candidate
        part: ''
        leader: ''
        term: 0
        commit_index: 0
        applied_index: 0
        has_quorum: false
        bytes_per_second: 0
        classes: []
        refused_frames: 0
        lost: false
        health: 2
        admission: 'swarm.yaml lists robot_2, but it is not a member of the log: it receives no committed
          decisions and cannot commit any until it is added: `swarm members --robot robot_1 --add robot_2`'
        problem: 'makes no progress: its log has stopped at entry 0, 4 behind'
        diagnosed: true
        incarnation: 1798727866996
      links:
      - {first: robot_1, second: robot_2, hearing: both}
      parts: [[robot_1, robot_2]]
      out_of_reach: []
      subjects: []
      decisions: []
      work: {}
      alarms: []
      other_swarms: []
      link_rows:
      - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0591, lag: null,
        problem: ''}
      - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0482, lag: 0, problem: ''}
      findings:
      - code: no-quorum
        text: 'no quorum: 2 of 2 robots heard, 2 voters needed'
        fix: start or reconnect the voters; if most are gone for good, see `swarm recover`
        severity: error
        robots: [robot_2]
      - code: members-differ
        text: 'robot_2 is in swarm.yaml and not in the log: to change the members of the log, run `swarm
          members --robot robot_1 --add robot_2`'
        robots: [robot_1]
      - code: members-differ
        text: 'swarm.yaml lists robot_2, but it is not a member of the log: it receives no committed decisions
          and cannot commit any until it is added: `swarm members --robot robot_1 --add robot_2`'
        robots: [robot_2]
      - code: no-progress
        text: 'makes no progress: its log has stopped at entry 0, 4 behind'
        fix: check the loss of its links, its disk and the budgets
        robots: [robot_2]
