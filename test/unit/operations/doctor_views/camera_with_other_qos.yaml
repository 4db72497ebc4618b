file:
  text: |
    swarm: ward
    robots: 1
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
    inference: [{subject: sign, model: m.onnx, topic: camera/image, input_timeout: 1 s, reliability: reliable}]
  domain_id: 11
  link_domain_id: 11
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '11'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '11', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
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
    - {robot: robot_1, heard: true, age_s: 0.1951, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 2, blind: true, diagnosed: true, incarnation: 1798731525013}
    links: []
    parts: [[robot_1]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    findings:
    - code: topic-qos
      text: '/robot_1/camera/image: /robot_1/inference_node gets nothing from /robot_1/probe: incompatible
        QoS: Best effort publisher and reliable subscription'
      fix: let the publisher offer at least what the subscription requests
      robots: [robot_1]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798731533138805929
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 74506555392
        write_s: 0.0093
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0019
    - name: '/robot_1/inference_node: inference of sign'
      level: 3
      message: ''
      values: {received: '0'}
      count: 4
    - {name: '/robot_1/inference_node: topics', level: 1, message: '', values: {}, count: 2}
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798731533414854834
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 74506555392
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
