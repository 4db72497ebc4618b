file:
  text: |
    swarm: ward
    robots: 2
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
    inference: [{subject: sign, model: m2.onnx, topic: /camera, input_timeout: 1 s}]
  domain_id: 81
  link_domain_id: 81
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '81'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '81', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_2
    term: 1
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.1485, state: alive, role: follower, part: voter, leader: robot_2,
      term: 1, commit_index: 4, applied_index: 4, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728113669}
    - {robot: robot_2, heard: true, age_s: 0.197, state: alive, role: leader, part: voter, leader: robot_2,
      term: 1, commit_index: 4, applied_index: 4, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798728113851}
    links:
    - {first: robot_1, second: robot_2, hearing: both}
    parts: [[robot_1, robot_2]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    link_rows:
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.2753, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.2694, lag: 0, problem: ''}
    findings:
    - code: models-differ
      text: the models of robot_2 differ (inference[0].model is sha256:678eb978fb91, on robot_1 sha256:03487ae3a31e)
      fix: give all robots the same model file, and restart those that had another
      robots: [robot_1, robot_2]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 7
      machine:
        time_ns: 1798728130642877124
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82666283008
        write_s: 0.0249
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0213
    - name: '/robot_1/inference_node: inference of sign'
      level: 0
      message: ''
      values: {received: '113'}
      count: 6
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728130579213349
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82666283008
        write_s: 0.0248
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0236
    - name: '/robot_2/inference_node: inference of sign'
      level: 0
      message: ''
      values: {received: '109'}
      count: 5
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728131276459005
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82659921920
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_2:
        time_ns: 1798728131398819398
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82659921920
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
