file:
  text: |
    swarm: ward
    robots: 3
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go], confidence: 0.51}}
  domain_id: 78
  link_domain_id: 78
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '78'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '78', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_3
    term: 1
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.2177, state: alive, role: follower, part: voter, leader: robot_3,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798729346426}
    - {robot: robot_2, heard: true, age_s: 0.1026, state: alive, role: follower, part: voter, leader: robot_3,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798729346582}
    - {robot: robot_3, heard: true, age_s: 0.1754, state: alive, role: leader, part: voter, leader: robot_3,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798729346507}
    links:
    - {first: robot_1, second: robot_2, hearing: both}
    - {first: robot_1, second: robot_3, hearing: both}
    - {first: robot_2, second: robot_3, hearing: both}
    parts: [[robot_1, robot_2, robot_3]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    link_rows:
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1694, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1572, lag: 0, problem: ''}
    - {robot: robot_3, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1556, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_3, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0706, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0681, lag: 0, problem: ''}
    - {robot: robot_3, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.026, lag: 0, problem: ''}
    findings:
    - code: settings-differ
      text: the settings of robot_3 differ from those of robot_1 (subjects.sign.confidence is 0.51, not
        0.8)
      fix: give all robots the same swarm.yaml, and restart those that had another
      robots: [robot_1, robot_2, robot_3]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798729359071168344
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 77328171008
        write_s: 0.0072
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0331
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 5
      machine:
        time_ns: 1798729359226940633
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 77326467072
        write_s: 0.0089
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0168
    robot_3:
    - name: '/robot_3/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798729359137641561
        directory: /fleet/storage/ward/robot_3
        temporary: is below /tmp, which the system cleans
        free_bytes: 77327491072
        write_s: 0.0181
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0088
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798729359738511092
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 77323481088
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_2:
        time_ns: 1798729359755918878
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 77323472896
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_3:
        time_ns: 1798729359782184082
        directory: /fleet/storage/ward/robot_3
        temporary: is below /tmp, which the system cleans
        free_bytes: 77322928128
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
