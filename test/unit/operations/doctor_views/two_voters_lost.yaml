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
    leader: ''
    term: 2
    has_quorum: false
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.3629, state: alive, role: pre_candidate, part: voter, leader: '',
      term: 2, commit_index: 4, applied_index: 4, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 6, diagnosed: true, incarnation: 1798727469713}
    - {robot: robot_2, heard: false, age_s: -1.0, state: dead, role: '', part: voter, leader: '', term: 0,
      commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [], refused_frames: 0,
      lost: false, health: 0}
    - {robot: robot_3, heard: false, age_s: -1.0, state: dead, role: '', part: voter, leader: '', term: 0,
      commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [], refused_frames: 0,
      lost: false, health: 0}
    links:
    - {first: robot_1, second: robot_2, hearing: none}
    - {first: robot_1, second: robot_3, hearing: none}
    parts: [[robot_1]]
    out_of_reach: [robot_2, robot_3]
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    findings:
    - code: no-quorum
      text: 'no quorum: 1 of 3 robots heard, 2 voters needed'
      fix: start or reconnect the voters; if most are gone for good, see `swarm recover`
      severity: error
      robots: [robot_1]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 8
      machine:
        time_ns: 1798727528038892788
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82937823232
        write_s: 0.0214
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0022
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798727528719494440
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82937790464
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_2:
        time_ns: 1798727528720444649
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82937790464
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_3:
        time_ns: 1798727528782156891
        directory: /fleet/storage/ward/robot_3
        temporary: is below /tmp, which the system cleans
        free_bytes: 82937790464
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
