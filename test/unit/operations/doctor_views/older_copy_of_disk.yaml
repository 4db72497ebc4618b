file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '7'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '7', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: ''
    term: 959
    has_quorum: false
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.92, state: alive, role: follower, part: voter, leader: '',
      term: 959, commit_index: 6, applied_index: 6, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1799156311200}
    - robot: robot_2
      heard: true
      age_s: 0.3319
      state: alive
      role: follower
      part: voter
      leader: ''
      term: 959
      commit_index: 5
      applied_index: 5
      has_quorum: false
      bytes_per_second: 0
      classes: []
      refused_frames: 0
      lost: false
      health: 0
      problem: 'makes no progress: its log has stopped at entry 5, 1 behind'
      diagnosed: true
      incarnation: 1799156317976
    - robot: robot_3
      heard: true
      age_s: 0.3109
      state: alive
      role: follower
      part: voter
      leader: ''
      term: 959
      commit_index: 5
      applied_index: 5
      has_quorum: false
      bytes_per_second: 0
      classes: []
      refused_frames: 0
      lost: false
      health: 0
      problem: 'makes no progress: its log has stopped at entry 5, 1 behind'
      diagnosed: true
      incarnation: 1799156317621
    links:
    - {first: robot_1, second: robot_2, hearing: both}
    - {first: robot_1, second: robot_3, hearing: both}
    - {first: robot_2, second: robot_3, hearing: both}
    parts: [[robot_1, robot_2, robot_3]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    link_rows:
    - robot: robot_1
      peer: robot_3
      loss_in: 0.0
      loss_out: 0.0
      round_trip_s: 0.0291
      lag: 1
      problem: 'makes no progress: its log has stopped at entry 5, 1 behind'
    - robot: robot_1
      peer: robot_2
      loss_in: 0.0
      loss_out: 0.0
      round_trip_s: 0.0233
      lag: 1
      problem: 'makes no progress: its log has stopped at entry 5, 1 behind'
    - {robot: robot_3, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0378, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0375, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0267, lag: 0, problem: ''}
    - {robot: robot_3, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0248, lag: 0, problem: ''}
    findings:
    - code: logs-differ
      text: the log of robot_3 differs from that of this robot (id 17267b4b, 6 entries), so it serves
        no reads or writes
      fix: 'nothing is deleted; choose one log. To keep that of robot_1: stop it, run `swarm recover swarm.yaml
        --robot robot_1` there, and start it. To give it up: stop each robot that has it, move its storage
        directory away, and start it'
      severity: error
      robots: [robot_1]
    - code: no-quorum
      text: 'no quorum: 3 of 3 robots heard, 2 voters needed'
      fix: enough voters are alive, but no leader is heard; if this lasts, check `election_ticks`
      severity: error
      robots: [robot_1, robot_2, robot_3]
    - code: logs-differ
      text: the logs of robot_1 and robot_3 differ, so it serves no reads or writes
      fix: 'nothing is deleted; choose one log. To keep that of robot_2: stop it, run `swarm recover swarm.yaml
        --robot robot_2` there, and start it. To give it up: stop each robot that has it, move its storage
        directory away, and start it'
      severity: error
      robots: [robot_2]
    - code: logs-differ
      text: the log of robot_1 differs from that of this robot (id 17267b4b, 5 entries), so it serves
        no reads or writes
      fix: 'nothing is deleted; choose one log. To keep that of robot_3: stop it, run `swarm recover swarm.yaml
        --robot robot_3` there, and start it. To give it up: stop each robot that has it, move its storage
        directory away, and start it'
      severity: error
      robots: [robot_3]
    - code: no-progress
      text: 'makes no progress: its log has stopped at entry 5, 1 behind'
      fix: check the loss of its links, its disk and the budgets
      robots: [robot_2, robot_3]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 7
      machine:
        time_ns: 1799156331925476668
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 73295220736
        write_s: 0.0064
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
        power_saving: {}
      clock_s: -0.0051
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 8
      machine:
        time_ns: 1799156332519945382
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 73295056896
        write_s: 0.0106
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
        power_saving: {}
      clock_s: -0.0026
    robot_3:
    - name: '/robot_3/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 8
      machine:
        time_ns: 1799156332529781593
        directory: /fleet/storage/ward/robot_3
        temporary: is below /tmp, which the system cleans
        free_bytes: 73295056896
        write_s: 0.0086
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
        power_saving: {}
      clock_s: -0.0119
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.0069}
    view:
      swarm: ward
      leader: ''
      term: 959
      has_quorum: false
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.2966, state: alive, role: follower, part: voter, leader: '',
        term: 959, commit_index: 6, applied_index: 6, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1799156311200}
      - robot: robot_2
        heard: true
        age_s: 0.2478
        state: alive
        role: follower
        part: voter
        leader: ''
        term: 959
        commit_index: 5
        applied_index: 5
        has_quorum: false
        bytes_per_second: 0
        classes: []
        refused_frames: 0
        lost: false
        health: 1
        problem: 'makes no progress: its log has stopped at entry 5, 1 behind'
        diagnosed: true
        incarnation: 1799156317976
      - robot: robot_3
        heard: true
        age_s: 0.2468
        state: alive
        role: follower
        part: voter
        leader: ''
        term: 959
        commit_index: 5
        applied_index: 5
        has_quorum: false
        bytes_per_second: 0
        classes: []
        refused_frames: 0
        lost: false
        health: 1
        problem: 'makes no progress: its log has stopped at entry 5, 1 behind'
        diagnosed: true
        incarnation: 1799156317621
      links:
      - {first: robot_1, second: robot_2, hearing: both}
      - {first: robot_1, second: robot_3, hearing: both}
      - {first: robot_2, second: robot_3, hearing: both}
      parts: [[robot_1, robot_2, robot_3]]
      out_of_reach: []
      subjects: []
      decisions: []
      work: {}
      alarms: []
      other_swarms: []
      link_rows:
      - robot: robot_1
        peer: robot_2
        loss_in: 0.0
        loss_out: 0.0
        round_trip_s: 0.0189
        lag: 1
        problem: 'makes no progress: its log has stopped at entry 5, 1 behind'
      - robot: robot_1
        peer: robot_3
        loss_in: 0.0
        loss_out: 0.0
        round_trip_s: 0.0151
        lag: 1
        problem: 'makes no progress: its log has stopped at entry 5, 1 behind'
      - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.2982, lag: 0, problem: ''}
      - {robot: robot_3, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1888, lag: 0, problem: ''}
      - {robot: robot_2, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1813, lag: 0, problem: ''}
      - {robot: robot_3, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.025, lag: 0, problem: ''}
      findings:
      - code: logs-differ
        text: the log of robot_3 differs from that of this robot (id 17267b4b, 6 entries), so it serves
          no reads or writes
        fix: 'nothing is deleted; choose one log. To keep that of robot_1: stop it, run `swarm recover
          swarm.yaml --robot robot_1` there, and start it. To give it up: stop each robot that has it,
          move its storage directory away, and start it'
        severity: error
        robots: [robot_1]
      - code: no-quorum
        text: 'no quorum: 3 of 3 robots heard, 2 voters needed'
        fix: enough voters are alive, but no leader is heard; if this lasts, check `election_ticks`
        severity: error
        robots: [robot_1, robot_2, robot_3]
      - code: logs-differ
        text: the logs of robot_1 and robot_3 differ, so it serves no reads or writes
        fix: 'nothing is deleted; choose one log. To keep that of robot_2: stop it, run `swarm recover
          swarm.yaml --robot robot_2` there, and start it. To give it up: stop each robot that has it,
          move its storage directory away, and start it'
        severity: error
        robots: [robot_2]
      - code: logs-differ
        text: the log of robot_1 differs from that of this robot (id 17267b4b, 5 entries), so it serves
          no reads or writes
        fix: 'nothing is deleted; choose one log. To keep that of robot_3: stop it, run `swarm recover
          swarm.yaml --robot robot_3` there, and start it. To give it up: stop each robot that has it,
          move its storage directory away, and start it'
        severity: error
        robots: [robot_3]
      - code: no-progress
        text: 'makes no progress: its log has stopped at entry 5, 1 behind'
        fix: check the loss of its links, its disk and the budgets
        robots: [robot_2, robot_3]
