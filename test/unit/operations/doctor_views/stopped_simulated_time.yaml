file:
  text: |
    swarm: ward
    robots: 1
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
  domain_id: 70
  link_domain_id: 70
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '70'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '70', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_1
    term: 1
    has_quorum: false
    quorum_size: 1
    robots:
    - {robot: robot_1, heard: false, age_s: 9.1444, state: unknown, role: leader, part: '', leader: robot_1,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 2, incarnation: 1798731442465}
    links: []
    parts: []
    out_of_reach: [robot_1]
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    simulated_time: true
  statuses: {}
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798731457991215833
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 74561445888
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
