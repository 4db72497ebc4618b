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
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_2
    term: 2
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.5212, state: alive, role: follower, part: voter, leader: robot_2,
      term: 2, commit_index: 4, applied_index: 4, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798727469713}
    - {robot: robot_2, heard: true, age_s: 0.3076, state: alive, role: leader, part: voter, leader: robot_2,
      term: 2, commit_index: 4, applied_index: 4, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798727470549}
    - {robot: robot_3, heard: false, age_s: -1.0, state: dead, role: '', part: voter, leader: '', term: 0,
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
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0335, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0326, lag: 0, problem: ''}
    findings:
    - code: no-spare-voter
      text: without robot_3, the loss of one more voter ends the quorum
      fix: bring the voters back, or replace them with `swarm members`
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 10
      machine:
        time_ns: 1798727506180334711
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82963034112
        write_s: 0.0214
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0048
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 10
      machine:
        time_ns: 1798727506394477353
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82963030016
        write_s: 0.0171
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0023
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798727507053324232
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82962817024
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_2:
        time_ns: 1798727507056485041
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82962817024
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_3:
        time_ns: 1798727507102127280
        directory: /fleet/storage/ward/robot_3
        temporary: is below /tmp, which the system cleans
        free_bytes: 82962817024
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
