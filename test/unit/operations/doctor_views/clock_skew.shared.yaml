file:
  text: |
    swarm: ward
    robots: 2
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
  domain_id: 56
  link_domain_id: 56
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '56'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '56', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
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
    - {robot: robot_1, heard: true, age_s: 0.1873, state: alive, role: follower, part: voter, leader: robot_2,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728113353}
    - {robot: robot_2, heard: true, age_s: 0.1592, state: alive, role: leader, part: voter, leader: robot_2,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798728156137}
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
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0856, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0778, lag: 0, problem: ''}
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728140126351776
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82655363072
        write_s: 0.0149
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0087
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 5
      machine:
        time_ns: 1798728170158097722
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82655334400
        write_s: 0.015
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: 29.9948
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728140582938579
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82650816512
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_2:
        time_ns: 1798728140584312474
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82650816512
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
