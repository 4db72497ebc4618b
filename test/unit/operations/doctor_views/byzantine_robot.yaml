file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '43'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '43', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_3
    term: 2
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.1101, state: alive, role: follower, part: voter, leader: robot_3,
      term: 2, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 1, lost: false, health: 7, diagnosed: true, incarnation: 1798727970926}
    - {robot: robot_2, heard: true, age_s: 0.4691, state: alive, role: follower, part: voter, leader: robot_3,
      term: 2, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 3, lost: false, health: 1, diagnosed: true, incarnation: 1798727970490}
    - {robot: robot_3, heard: true, age_s: 0.1586, state: alive, role: leader, part: voter, leader: robot_3,
      term: 2, commit_index: 3, applied_index: 3, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 2, lost: false, health: 3, diagnosed: true, incarnation: 1798727971278}
    - {robot: robot_4, heard: true, age_s: 0.5106, state: alive, role: follower, part: learner, leader: robot_3,
      term: 2, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 5, diagnosed: true, incarnation: 1798727986992}
    links:
    - {first: robot_1, second: robot_2, hearing: both}
    - {first: robot_1, second: robot_3, hearing: both}
    - {first: robot_1, second: robot_4, hearing: both}
    - {first: robot_2, second: robot_3, hearing: both}
    - {first: robot_2, second: robot_4, hearing: both}
    - {first: robot_3, second: robot_4, hearing: both}
    parts: [[robot_1, robot_2, robot_3, robot_4]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    link_rows:
    - {robot: robot_4, peer: robot_1, loss_in: 0.0, loss_out: 0.109, round_trip_s: 0.3947, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_4, loss_in: 0.1092, loss_out: 0.0, round_trip_s: 0.064, lag: 0, problem: ''}
    - {robot: robot_4, peer: robot_3, loss_in: 0.0, loss_out: 0.081, round_trip_s: 0.0643, lag: 0, problem: ''}
    - {robot: robot_3, peer: robot_4, loss_in: 0.0731, loss_out: 0.0, round_trip_s: 0.0999, lag: 0, problem: ''}
    - {robot: robot_4, peer: robot_2, loss_in: 0.0026, loss_out: 0.064, round_trip_s: 0.0598, lag: 0,
      problem: ''}
    - {robot: robot_2, peer: robot_4, loss_in: 0.0573, loss_out: 0.003, round_trip_s: 0.0531, lag: 0,
      problem: ''}
    - {robot: robot_3, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.4757, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.0004, loss_out: 0.0, round_trip_s: 0.4545, lag: 0, problem: ''}
    - {robot: robot_3, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0982, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0692, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0607, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0333, lag: 0, problem: ''}
    findings:
    - {code: robot-lied, text: 'proved to have lied: robot_4', fix: 'inspect the robot, and revoke its
        key'}
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728010725209875
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82810552320
        write_s: 0.0247
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0342
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 8
      machine:
        time_ns: 1798728010336740219
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82810605568
        write_s: 0.0286
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0303
    robot_3:
    - name: '/robot_3/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 8
      machine:
        time_ns: 1798728010646390724
        directory: /fleet/storage/ward/robot_3
        temporary: is below /tmp, which the system cleans
        free_bytes: 82810572800
        write_s: 0.0335
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0084
    robot_4:
    - name: '/robot_4/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 5
      machine:
        time_ns: 1798728010254229039
        directory: /fleet/storage/ward/robot_4
        temporary: is below /tmp, which the system cleans
        free_bytes: 82810626048
        write_s: 0.0264
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0229
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.092}
    view:
      swarm: ward
      leader: robot_1
      term: 1
      has_quorum: true
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.1932, state: alive, role: leader, part: voter, leader: robot_1,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 1, lost: false, health: 6, diagnosed: true, incarnation: 1798727970926}
      - {robot: robot_2, heard: true, age_s: 0.7718, state: alive, role: follower, part: voter, leader: robot_1,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 3, lost: false, health: 0, diagnosed: true, incarnation: 1798727970490}
      - {robot: robot_3, heard: true, age_s: 0.4784, state: alive, role: follower, part: voter, leader: robot_1,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 2, lost: false, health: 0, diagnosed: true, incarnation: 1798727971278}
      - {robot: robot_4, heard: true, age_s: 0.4143, state: alive, role: follower, part: learner, leader: robot_1,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 4, diagnosed: true, incarnation: 1798727986992}
      links:
      - {first: robot_1, second: robot_2, hearing: both}
      - {first: robot_1, second: robot_3, hearing: both}
      - {first: robot_1, second: robot_4, hearing: both}
      - {first: robot_2, second: robot_3, hearing: both}
      - {first: robot_2, second: robot_4, hearing: both}
      - {first: robot_3, second: robot_4, hearing: both}
      parts: [[robot_1, robot_2, robot_3, robot_4]]
      out_of_reach: []
      subjects: []
      decisions: []
      work: {}
      alarms: []
      other_swarms: []
      link_rows:
      - {robot: robot_4, peer: robot_3, loss_in: 0.0, loss_out: 0.094, round_trip_s: 0.0827, lag: 0, problem: ''}
      - {robot: robot_3, peer: robot_4, loss_in: 0.091, loss_out: 0.0, round_trip_s: 0.0533, lag: 0, problem: ''}
      - {robot: robot_2, peer: robot_4, loss_in: 0.0717, loss_out: 0.003, round_trip_s: 0.0865, lag: 0,
        problem: ''}
      - {robot: robot_4, peer: robot_2, loss_in: 0.0029, loss_out: 0.07, round_trip_s: 0.0818, lag: 0,
        problem: ''}
      - {robot: robot_4, peer: robot_1, loss_in: 0.0, loss_out: 0.058, round_trip_s: 0.049, lag: 0, problem: ''}
      - {robot: robot_1, peer: robot_4, loss_in: 0.0546, loss_out: 0.0, round_trip_s: 0.064, lag: 0, problem: ''}
      - {robot: robot_2, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0837, lag: 0, problem: ''}
      - {robot: robot_3, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0645, lag: 0, problem: ''}
      - {robot: robot_1, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0607, lag: 0, problem: ''}
      - {robot: robot_3, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0595, lag: 0, problem: ''}
      - {robot: robot_2, peer: robot_1, loss_in: 0.0004, loss_out: 0.0, round_trip_s: 0.0379, lag: 0,
        problem: ''}
      - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0333, lag: 0, problem: ''}
      findings:
      - {code: robot-lied, text: 'proved to have lied: robot_4', fix: 'inspect the robot, and revoke its
          key'}
