file:
  text: |
    swarm: ward
    robots: 1
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
  domain_id: 86
  link_domain_id: 86
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '86'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '86', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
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
    - {robot: robot_1, heard: true, age_s: 0.1108, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798728029056}
    links: []
    parts: [[robot_1]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    findings:
    - code: name-conflict
      text: 'robot ''robot_1'' of swarm ''ward'' and robot ''robot_1'' of swarm ''yard'' have the same
        namespace /robot_1 on one network: requests to one reach both, so both refuse them. Give each
        swarm a DDS domain of its own (this one: `network: {domain_id: 100}` in swarm.yaml), or its robots
        other names'
      severity: error
      robots: [robot_1]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 2
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728055930368318
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82791202816
        write_s: 0.0089
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0124
    - name: '/robot_1/consensus_node: swarm yard'
      level: 2
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728055448035132
        directory: /fleet/other/storage/yard/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82791211008
        write_s: 0.0321
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.063
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728056280747440
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82791198720
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
