file:
  text: |
    swarm: ward
    robots: 3
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
    consensus: {radio_bytes_per_second: 10000}
  domain_id: 33
  link_domain_id: 33
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '33'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '33', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_2
    term: 1
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.1783, state: alive, role: follower, part: voter, leader: robot_2,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798729046858}
    - {robot: robot_2, heard: true, age_s: 0.0223, state: alive, role: leader, part: voter, leader: robot_2,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798729046893}
    - {robot: robot_3, heard: true, age_s: 0.1679, state: alive, role: follower, part: voter, leader: robot_2,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798729046914}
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
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0379, lag: 0, problem: ''}
    - {robot: robot_3, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0379, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0356, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0353, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0217, lag: 0, problem: ''}
    - {robot: robot_3, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0193, lag: 0, problem: ''}
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798729056815119697
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82437120000
        write_s: 0.0132
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0014
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798729056970454564
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82437120000
        write_s: 0.0096
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0063
    robot_3:
    - name: '/robot_3/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798729056829213762
        directory: /fleet/storage/ward/robot_3
        temporary: is below /tmp, which the system cleans
        free_bytes: 82437120000
        write_s: 0.0165
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0034
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798729057182227582
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82437120000
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_2:
        time_ns: 1798729057205860994
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82437120000
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_3:
        time_ns: 1798729057207376951
        directory: /fleet/storage/ward/robot_3
        temporary: is below /tmp, which the system cleans
        free_bytes: 82437120000
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
