file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '68'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '68', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_1
    term: 827
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.087, state: alive, role: leader, part: voter, leader: robot_1,
      term: 827, commit_index: 4, applied_index: 4, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798727713297}
    - {robot: robot_2, heard: true, age_s: 0.0398, state: alive, role: follower, part: voter, leader: robot_1,
      term: 827, commit_index: 4, applied_index: 4, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798727712476}
    - {robot: robot_3, heard: false, age_s: -1.0, state: unknown, role: '', part: '', leader: '', term: 0,
      commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [], refused_frames: 0,
      lost: false, health: 0}
    links:
    - {first: robot_1, second: robot_2, hearing: both}
    - {first: robot_1, second: robot_3, hearing: none}
    - {first: robot_2, second: robot_3, hearing: none}
    parts: [[robot_1, robot_2]]
    out_of_reach: [robot_3]
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    link_rows:
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0769, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0559, lag: 0, problem: ''}
    findings:
    - code: members-differ
      text: 'robot_3 is in swarm.yaml and not in the log: to change the members of the log, run `swarm
        members --robot robot_1 --add robot_3`'
      robots: [robot_1]
    - code: settings-differ
      text: the settings of robot_2 differ from those of robot_1 (robots lacks robot_3)
      fix: give all robots the same swarm.yaml, and restart those that had another
      robots: [robot_1, robot_2]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 24
      machine:
        time_ns: 1798727939597151424
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82760974336
        write_s: 0.0249
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.003
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 25
      machine:
        time_ns: 1798727939667386242
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82762027008
        write_s: 0.0412
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0035
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.0666}
    view:
      swarm: ward
      leader: robot_1
      term: 826
      has_quorum: true
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.2859, state: alive, role: pre_candidate, part: voter, leader: '',
        term: 826, commit_index: 4, applied_index: 4, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798727713297}
      - {robot: robot_2, heard: true, age_s: 0.5552, state: alive, role: follower, part: voter, leader: robot_1,
        term: 826, commit_index: 4, applied_index: 4, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798727712476}
      - {robot: robot_3, heard: false, age_s: -1.0, state: unknown, role: '', part: '', leader: '', term: 0,
        commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [], refused_frames: 0,
        lost: false, health: 0}
      links:
      - {first: robot_1, second: robot_2, hearing: both}
      - {first: robot_1, second: robot_3, hearing: none}
      - {first: robot_2, second: robot_3, hearing: none}
      parts: [[robot_1, robot_2]]
      out_of_reach: [robot_3]
      subjects: []
      decisions: []
      work: {}
      alarms: []
      other_swarms: []
      link_rows:
      - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0301, lag: 0, problem: ''}
      - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0296, lag: 0, problem: ''}
      findings:
      - code: no-quorum
        text: 'no quorum: 2 of 3 robots heard, 2 voters needed'
        fix: enough voters are in reach, but none leads; if this lasts, check `election_ticks`
        severity: error
        robots: [robot_1]
      - code: settings-differ
        text: the settings of robot_2 differ from those of robot_1 (robots lacks robot_3)
        fix: give all robots the same swarm.yaml, and restart those that had another
        robots: [robot_1, robot_2]
