file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '78'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '78', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_1
    term: 1000497
    has_quorum: true
    quorum_size: 1
    robots:
    - {robot: robot_1, heard: true, age_s: 0.4923, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1000497, commit_index: 1000000003, applied_index: 1000000003, has_quorum: true, bytes_per_second: 0,
      classes: [], refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798732712989}
    - {robot: robot_2, heard: true, age_s: 0.1344, state: alive, role: follower, part: voter, leader: robot_3,
      term: 767, commit_index: 3, applied_index: 3, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798732713649}
    - {robot: robot_3, heard: true, age_s: 1.0241, state: alive, role: leader, part: voter, leader: robot_3,
      term: 767, commit_index: 3, applied_index: 3, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798732713850}
    - {robot: robot_4, heard: true, age_s: 0.8694, state: alive, role: follower, part: learner, leader: robot_3,
      term: 767, commit_index: 3, applied_index: 3, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798732714036}
    links:
    - {first: robot_1, second: robot_2, hearing: none}
    - {first: robot_1, second: robot_3, hearing: none}
    - {first: robot_1, second: robot_4, hearing: none}
    - {first: robot_2, second: robot_3, hearing: both}
    - {first: robot_2, second: robot_4, hearing: both}
    - {first: robot_3, second: robot_4, hearing: both}
    parts: [[robot_2, robot_3, robot_4], [robot_1]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    link_rows:
    - {robot: robot_4, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0092, lag: 0, problem: ''}
    - {robot: robot_3, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0089, lag: 0, problem: ''}
    - {robot: robot_3, peer: robot_4, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0086, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0078, lag: 0, problem: ''}
    - {robot: robot_4, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0078, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_4, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0058, lag: 0, problem: ''}
    findings:
    - code: recovery-unconfirmed
      text: robot_1 reports a recovery of the swarm (generation 1798732710581), but this swarm needs confirmation
        from 2 robots
      fix: if it is true, stop this robot and run `swarm recover FILE --robot robot_2 --join 1798732710581`
        on it
      robots: [robot_2, robot_3, robot_4]
    - code: no-spare-voter
      text: without robot_1, the loss of one more voter ends the quorum
      fix: bring the voters back, or replace them with `swarm members`
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798732730066971105
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 72823033856
        write_s: 0.0082
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.003
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798732730437206180
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 72823033856
        write_s: 0.0051
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0018
    robot_3:
    - name: '/robot_3/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798732729546655564
        directory: /fleet/storage/ward/robot_3
        temporary: is below /tmp, which the system cleans
        free_bytes: 72823115776
        write_s: 0.0048
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.001
    robot_4:
    - name: '/robot_4/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798732729699907157
        directory: /fleet/storage/ward/robot_4
        temporary: is below /tmp, which the system cleans
        free_bytes: 72823115776
        write_s: 0.0053
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0011
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.0141}
    view:
      swarm: ward
      leader: robot_1
      term: 1000497
      has_quorum: true
      quorum_size: 1
      robots:
      - {robot: robot_1, heard: true, age_s: 0.0337, state: alive, role: leader, part: voter, leader: robot_1,
        term: 1000497, commit_index: 1000000003, applied_index: 1000000003, has_quorum: true, bytes_per_second: 0,
        classes: [], refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798732712989}
      - {robot: robot_2, heard: true, age_s: 0.5645, state: alive, role: follower, part: voter, leader: robot_3,
        term: 767, commit_index: 3, applied_index: 3, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798732713649}
      - {robot: robot_3, heard: true, age_s: 0.4587, state: alive, role: leader, part: voter, leader: robot_3,
        term: 767, commit_index: 3, applied_index: 3, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798732713850}
      - {robot: robot_4, heard: true, age_s: 0.2972, state: alive, role: follower, part: learner, leader: robot_3,
        term: 767, commit_index: 3, applied_index: 3, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798732714036}
      links:
      - {first: robot_1, second: robot_2, hearing: none}
      - {first: robot_1, second: robot_3, hearing: none}
      - {first: robot_1, second: robot_4, hearing: none}
      - {first: robot_2, second: robot_3, hearing: both}
      - {first: robot_2, second: robot_4, hearing: both}
      - {first: robot_3, second: robot_4, hearing: both}
      parts: [[robot_2, robot_3, robot_4], [robot_1]]
      out_of_reach: []
      subjects: []
      decisions: []
      work: {}
      alarms: []
      other_swarms: []
      link_rows:
      - {robot: robot_3, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0112, lag: 0, problem: ''}
      - {robot: robot_3, peer: robot_4, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0111, lag: 0, problem: ''}
      - {robot: robot_4, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0106, lag: 0, problem: ''}
      - {robot: robot_2, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0088, lag: 0, problem: ''}
      - {robot: robot_4, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0083, lag: 0, problem: ''}
      - {robot: robot_2, peer: robot_4, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.008, lag: 0, problem: ''}
      findings:
      - code: recovery-unconfirmed
        text: robot_1 reports a recovery of the swarm (generation 1798732710581), but this swarm needs
          confirmation from 2 robots
        fix: if it is true, stop this robot and run `swarm recover FILE --robot robot_2 --join 1798732710581`
          on it
        robots: [robot_2, robot_3, robot_4]
      - code: no-spare-voter
        text: without robot_1, the loss of one more voter ends the quorum
        fix: bring the voters back, or replace them with `swarm members`
