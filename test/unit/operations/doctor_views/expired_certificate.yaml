file:
  text: |
    swarm: ward
    robots: 2
    storage: {folder: storage}
    network: {link: zenoh, link_domain_id: 80, certificates: tls}
    subjects: {sign: {labels: [stop, go]}}
  domain_id: 39
  link_domain_id: 80
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '39'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SYSTEM_DEFAULT, ROS_DOMAIN_ID: '5', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: ''
    term: 0
    has_quorum: false
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.2937, state: alive, role: pre_candidate, part: voter, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 3, diagnosed: true, incarnation: 1798728468262}
    - {robot: robot_2, heard: false, age_s: -1.0, state: unknown, role: '', part: voter, leader: '', term: 0,
      commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [], refused_frames: 0,
      lost: false, health: 0}
    links:
    - {first: robot_1, second: robot_2, hearing: none}
    parts: [[robot_1]]
    out_of_reach: [robot_2]
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    findings:
    - code: no-quorum
      text: 'no quorum: 1 of 2 robots heard, 2 voters needed'
      fix: start or reconnect the voters; if most are gone for good, see `swarm recover`
      severity: error
      robots: [robot_1]
    - code: link-problem
      text: 'no robot is heard on `link: zenoh` in domain 80 with `discovery: localhost`: they are off
        or out of range, or `network` differs in their swarm.yaml'
      robots: [robot_1]
  statuses:
    robot_1:
    - {name: '/robot_1/consensus_node: stations', level: 0, message: '', values: {}, count: 6}
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 6
      machine:
        time_ns: 1798728517877534355
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82341122048
        write_s: 0.0119
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0574
  station:
    name: '/station_node: station'
    level: 1
    message: ''
    values: {only robots: robot_1 robot_2}
    count: 7
  own_graph_findings:
  - code: no-quorum
    text: 'no quorum: 1 of 2 robots heard, 2 voters needed'
    fix: start or reconnect the voters; if most are gone for good, see `swarm recover`
    severity: error
    robots: [robot_1, robot_2]
  - code: link-problem
    text: 'no robot is heard on `link: zenoh` in domain 80 with `discovery: localhost`: they are off or
      out of range, or `network` differs in their swarm.yaml'
    robots: [robot_1, robot_2]
  - code: link-problem
    text: 'the Zenoh peer quic/127.0.0.1:34191 cannot be reached (Write error on QUIC link 0.0.0.0:52798
      => 127.0.0.1:34191: Connection closed)'
    robots: [robot_2]
  storage:
    reports:
      robot_1:
        time_ns: 1798728518719192708
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82341097472
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_2:
        time_ns: 1798728518733487867
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82341097472
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
