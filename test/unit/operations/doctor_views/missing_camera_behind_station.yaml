file:
  text: |
    swarm: ward
    robots: 1
    storage: {folder: storage}
    network: {link: private, link_domain_id: 34}
    subjects: {sign: {labels: [stop, go]}}
    inference: [{subject: sign, model: m.onnx, topic: camera/image, input_timeout: 1 s}]
  domain_id: 5
  link_domain_id: 34
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '5'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SYSTEM_DEFAULT, ROS_DOMAIN_ID: '48', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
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
    - {robot: robot_1, heard: true, age_s: 0.1985, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 1, incarnation: 1798728613413}
    links: []
    parts: [[robot_1]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    findings:
    - code: topic-no-publisher
      text: '/robot_1/camera/image: has no publisher; no similar topic has a publisher'
      fix: start the driver in the robot's ROS domain, or correct the topic in swarm.yaml
      robots: [robot_1]
  statuses:
    robot_1:
    - {name: '/robot_1/consensus_node: stations', level: 0, message: '', values: {}}
    - name: '/robot_1/inference_node: inference of sign'
      level: 3
      message: ''
      values: {received: '0'}
  station:
    name: '/station_node: station'
    level: 0
    message: ''
    values: {only robots: robot_1}
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728630088139468
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82608259072
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
