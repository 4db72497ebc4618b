file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '54'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '54', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_2
    term: 965
    has_quorum: true
    quorum_size: 2
    robots:
    - robot: robot_1
      heard: true
      age_s: 0.889
      state: alive
      role: pre_candidate
      part: voter
      leader: ''
      term: 965
      commit_index: 4
      applied_index: 4
      has_quorum: false
      bytes_per_second: 0
      classes: []
      refused_frames: 0
      lost: false
      health: 0
      problem: 'makes no progress: its log has stopped at entry 4, 1 behind'
      diagnosed: true
      incarnation: 1798732643107
    - {robot: robot_2, heard: true, age_s: 0.4588, state: alive, role: leader, part: voter, leader: robot_2,
      term: 965, commit_index: 5, applied_index: 5, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798732649065}
    - {robot: robot_3, heard: true, age_s: 0.8542, state: alive, role: follower, part: voter, leader: robot_2,
      term: 965, commit_index: 5, applied_index: 5, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798732649094}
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
    - robot: robot_2
      peer: robot_1
      loss_in: 0.0
      loss_out: 0.0
      round_trip_s: 0.0096
      lag: 1
      problem: 'makes no progress: its log has stopped at entry 4, 1 behind'
    - robot: robot_3
      peer: robot_1
      loss_in: 0.0
      loss_out: 0.0
      round_trip_s: 0.0074
      lag: 1
      problem: 'makes no progress: its log has stopped at entry 4, 1 behind'
    - {robot: robot_3, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0169, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0159, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0103, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0073, lag: 0, problem: ''}
    findings:
    - code: logs-differ
      text: 'the log of robot_2 contradicts what this robot has committed: entry 4 is of term 963 here
        and of term 965 there. Neither follows the other. The same holds for robot_3'
      fix: 'A disk was restored from an older copy while other robots were off. Both sides keep their
        data and nothing is overwritten. Choose the side whose data to keep. On each robot of the other
        side: stop it, move its storage directory away, and start it with rejoin: true'
      severity: error
      robots: [robot_1]
    - code: no-quorum
      text: 'no quorum: 3 of 3 robots heard, 2 voters needed'
      fix: enough voters are in reach, but none leads; if this lasts, check `election_ticks`
      severity: error
      robots: [robot_1]
    - code: no-progress
      text: 'makes no progress: its log has stopped at entry 4, 1 behind'
      fix: check the loss of its links, its disk and the budgets
      robots: [robot_1]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 9
      machine:
        time_ns: 1798732661800688695
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 72941346816
        write_s: 0.0071
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0017
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 9
      machine:
        time_ns: 1798732662222884781
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 72941346816
        write_s: 0.0023
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0018
    robot_3:
    - name: '/robot_3/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 9
      machine:
        time_ns: 1798732661826062230
        directory: /fleet/storage/ward/robot_3
        temporary: is below /tmp, which the system cleans
        free_bytes: 72941346816
        write_s: 0.0092
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0021
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.0379}
    view:
      swarm: ward
      leader: robot_2
      term: 965
      has_quorum: true
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.6537, state: alive, role: pre_candidate, part: voter, leader: '',
        term: 965, commit_index: 4, applied_index: 4, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798732643107}
      - {robot: robot_2, heard: true, age_s: 0.1931, state: alive, role: leader, part: voter, leader: robot_2,
        term: 965, commit_index: 5, applied_index: 5, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798732649065}
      - {robot: robot_3, heard: true, age_s: 0.6039, state: alive, role: follower, part: voter, leader: robot_2,
        term: 965, commit_index: 5, applied_index: 5, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798732649094}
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
      - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0599, lag: 1, problem: ''}
      - {robot: robot_3, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0123, lag: 1, problem: ''}
      - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1143, lag: 0, problem: ''}
      - {robot: robot_3, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1131, lag: 0, problem: ''}
      - {robot: robot_2, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1062, lag: 0, problem: ''}
      - {robot: robot_1, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0156, lag: 0, problem: ''}
      findings:
      - code: logs-differ
        text: 'the log of robot_2 contradicts what this robot has committed: entry 4 is of term 963 here
          and of term 965 there. Neither follows the other. The same holds for robot_3'
        fix: 'A disk was restored from an older copy while other robots were off. Both sides keep their
          data and nothing is overwritten. Choose the side whose data to keep. On each robot of the other
          side: stop it, move its storage directory away, and start it with rejoin: true'
        severity: error
        robots: [robot_1]
      - code: no-quorum
        text: 'no quorum: 3 of 3 robots heard, 2 voters needed'
        fix: enough voters are in reach, but none leads; if this lasts, check `election_ticks`
        severity: error
        robots: [robot_1]
