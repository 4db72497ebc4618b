file:
  text: |
    swarm: ward
    robots: 3
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
  domain_id: 4
  link_domain_id: 4
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '4'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '4', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: []
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_3
    term: 1
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.5113, state: alive, role: follower, part: voter, leader: robot_3,
      term: 1, commit_index: 3, applied_index: 3, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798727469713}
    - {robot: robot_2, heard: true, age_s: 0.6704, state: alive, role: follower, part: voter, leader: robot_3,
      term: 1, commit_index: 3, applied_index: 3, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798727470549}
    - {robot: robot_3, heard: true, age_s: 0.1968, state: alive, role: leader, part: voter, leader: robot_3,
      term: 1, commit_index: 3, applied_index: 3, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798727471051}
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
    - {robot: robot_3, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.2303, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.2016, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1808, lag: 0, problem: ''}
    - {robot: robot_3, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1617, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0765, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0317, lag: 0, problem: ''}
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798727487555063544
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82973319168
        write_s: 0.0135
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0015
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798727487394216168
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82973319168
        write_s: 0.0151
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.006
    robot_3:
    - name: '/robot_3/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798727487646284473
        directory: /fleet/storage/ward/robot_3
        temporary: is below /tmp, which the system cleans
        free_bytes: 82973315072
        write_s: 0.024
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.017
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798727488447288530
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82973249536
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_2:
        time_ns: 1798727488448555421
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82973249536
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_3:
        time_ns: 1798727488489174425
        directory: /fleet/storage/ward/robot_3
        temporary: is below /tmp, which the system cleans
        free_bytes: 82973249536
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
