file:
  text: |
    swarm: ward
    robots: 1
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
  domain_id: 65
  link_domain_id: 65
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '65'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '65', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: []
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_1
    term: 1
    has_quorum: true
    quorum_size: 1
    robots:
    - {robot: robot_1, heard: true, age_s: 0.188, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 3, diagnosed: true, incarnation: 1798728155677}
    links: []
    parts: [[robot_1]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728165797963069
        directory: /fleet/storage/ward/robot_1
        temporary: is in memory (tmpfs), and is lost at a reboot
        free_bytes: 1069318144
        write_s: 0.0006
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0052
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: false, file_is_temporary: true}
  network: null
