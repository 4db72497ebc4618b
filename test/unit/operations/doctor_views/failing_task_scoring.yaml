file:
  text: |
    swarm: ward
    robots: 1
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
    consensus: {tasks_scoring: "operator:truediv"}
  domain_id: 4
  link_domain_id: 4
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '4'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '4', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_1
    term: 1
    has_quorum: true
    quorum_size: 1
    robots:
    - {robot: robot_1, heard: true, age_s: 0.1649, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 31, applied_index: 31, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 5, diagnosed: true, incarnation: 1798728063830}
    links: []
    parts: [[robot_1]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    places: {robot_1: [0.0, 0.0, 0.0]}
    findings:
    - code: task-problem
      text: 'this robot bids for nothing: the scoring ''operator:truediv'' raised TypeError'
      robots: [robot_1]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728076761782681
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82774536192
        write_s: 0.018
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0058
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728077315952090
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82774491136
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
