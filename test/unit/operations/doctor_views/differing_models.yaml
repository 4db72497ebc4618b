file:
  text: |
    swarm: ward
    robots: 2
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
    inference: [{subject: sign, model: m2.onnx, topic: camera/image, input_timeout: 1 s}]
  domain_id: 11
  link_domain_id: 11
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '11'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '11', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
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
    - {robot: robot_1, heard: true, age_s: 0.0487, state: alive, role: follower, part: voter, leader: robot_2,
      term: 1, commit_index: 4, applied_index: 4, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1799172031391}
    - {robot: robot_2, heard: true, age_s: 0.0201, state: alive, role: leader, part: voter, leader: robot_2,
      term: 1, commit_index: 4, applied_index: 4, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1799172030866}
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
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0203, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0104, lag: 0, problem: ''}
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
      count: 4
      machine:
        time_ns: 1799172039634226533
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 62131273728
        write_s: 0.0056
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
        power_saving: {}
      clock_s: -0.0012
    - name: '/robot_1/inference_node: inference of sign'
      level: 0
      message: ''
      values: {received: '59'}
      count: 3
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1799172039667193212
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 62131273728
        write_s: 0.0108
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
        power_saving: {}
      clock_s: -0.0018
    - name: '/robot_2/inference_node: inference of sign'
      level: 0
      message: ''
      values: {received: '59'}
      count: 3
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1799172039732636946
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 62131273728
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
        power_saving: {}
      robot_2:
        time_ns: 1799172039733422898
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 62131273728
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
        power_saving: {}
    holds_all: true
    file_is_temporary: true
  network: null
  policies:
    robot_1:
      status: 1
      reason: ''
      swarm: ward
      robot: robot_1
      subjects:
        sign:
          keys: {numbers: [], tolerance: [], angles: [], level: committed, confidence: 0.9, correlation: 0.9,
            quorum: majority, settle: 0.05, deadline: 1.0, on_deadline: decide, revise: on_change, evidence_age_max: 3.0,
            expires_after: 5.0, keep: 0.0, half_life: 0.0, gossip: exact, liars: 0, fusion: log_linear,
            support: 0}
          labels_hashes: [6955999867527083751, 6955999867527083751]
          is_tuned: false
          is_disputed: false
          has_default_expiry: true
    robot_2:
      status: 1
      reason: ''
      swarm: ward
      robot: robot_2
      subjects:
        sign:
          keys: {numbers: [], tolerance: [], angles: [], level: committed, confidence: 0.9, correlation: 0.9,
            quorum: majority, settle: 0.05, deadline: 1.0, on_deadline: decide, revise: on_change, evidence_age_max: 3.0,
            expires_after: 5.0, keep: 0.0, half_life: 0.0, gossip: exact, liars: 0, fusion: log_linear,
            support: 0}
          labels_hashes: [6955999867527083751, 6955999867527083751]
          is_tuned: false
          is_disputed: false
          has_default_expiry: true
