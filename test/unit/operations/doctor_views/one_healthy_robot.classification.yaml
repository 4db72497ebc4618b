file:
  text: |
    swarm: ward
    robots: 1
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
    inference: [{subject: sign, model: m.onnx, topic: camera/image, input_timeout: 1 s}]
  domain_id: 65
  link_domain_id: 65
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '65'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '65', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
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
    - {robot: robot_1, heard: true, age_s: 0.1864, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 3, applied_index: 3, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 3, diagnosed: true, incarnation: 1798728241663}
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
        time_ns: 1798728250729821532
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82574249984
        write_s: 0.0028
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.002
    - name: '/robot_1/inference_node: inference of sign'
      level: 0
      message: ''
      values: {received: '65'}
      count: 4
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728251059951834
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82574200832
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
