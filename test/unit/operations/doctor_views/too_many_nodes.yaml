file:
  text: |
    swarm: ward
    robots: 33
    storage: {folder: storage}
    network: {static_peers: [127.0.0.1], open: true}
    subjects: {sign: {labels: [stop, go]}}
    consensus: {voters_max: 1}
  domain_id: 73
  link_domain_id: 73
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '73'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: LOCALHOST, ROS_DOMAIN_ID: '73', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary, swarm-open]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_1
    term: 1
    has_quorum: true
    quorum_size: 1
    robots:
    - {robot: robot_1, heard: true, age_s: 0.6303, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 1, applied_index: 1, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798728464669}
    - {robot: robot_10, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_11, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_12, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_13, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_14, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_15, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_16, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_17, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_18, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_19, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_2, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_20, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_21, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_22, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_23, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_24, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_25, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_26, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_27, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_28, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_29, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_3, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_30, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_31, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_32, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_33, heard: false, age_s: -1.0, state: alive, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_4, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_5, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_6, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_7, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_8, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    - {robot: robot_9, heard: false, age_s: -1.0, state: unknown, role: '', part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0}
    links:
    - {first: robot_1, second: robot_10, hearing: none}
    - {first: robot_1, second: robot_11, hearing: none}
    - {first: robot_1, second: robot_12, hearing: none}
    - {first: robot_1, second: robot_13, hearing: none}
    - {first: robot_1, second: robot_14, hearing: none}
    - {first: robot_1, second: robot_15, hearing: none}
    - {first: robot_1, second: robot_16, hearing: none}
    - {first: robot_1, second: robot_17, hearing: none}
    - {first: robot_1, second: robot_18, hearing: none}
    - {first: robot_1, second: robot_19, hearing: none}
    - {first: robot_1, second: robot_2, hearing: none}
    - {first: robot_1, second: robot_20, hearing: none}
    - {first: robot_1, second: robot_21, hearing: none}
    - {first: robot_1, second: robot_22, hearing: none}
    - {first: robot_1, second: robot_23, hearing: none}
    - {first: robot_1, second: robot_24, hearing: none}
    - {first: robot_1, second: robot_25, hearing: none}
    - {first: robot_1, second: robot_26, hearing: none}
    - {first: robot_1, second: robot_27, hearing: none}
    - {first: robot_1, second: robot_28, hearing: none}
    - {first: robot_1, second: robot_29, hearing: none}
    - {first: robot_1, second: robot_3, hearing: none}
    - {first: robot_1, second: robot_30, hearing: none}
    - {first: robot_1, second: robot_31, hearing: none}
    - {first: robot_1, second: robot_32, hearing: none}
    - {first: robot_1, second: robot_33, hearing: both}
    - {first: robot_1, second: robot_4, hearing: none}
    - {first: robot_1, second: robot_5, hearing: none}
    - {first: robot_1, second: robot_6, hearing: none}
    - {first: robot_1, second: robot_7, hearing: none}
    - {first: robot_1, second: robot_8, hearing: none}
    - {first: robot_1, second: robot_9, hearing: none}
    parts: [[robot_1, robot_33]]
    out_of_reach: [robot_10, robot_11, robot_12, robot_13, robot_14, robot_15, robot_16, robot_17, robot_18,
      robot_19, robot_2, robot_20, robot_21, robot_22, robot_23, robot_24, robot_25, robot_26, robot_27,
      robot_28, robot_29, robot_3, robot_30, robot_31, robot_32, robot_4, robot_5, robot_6, robot_7, robot_8,
      robot_9]
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    link_rows:
    - {robot: robot_1, peer: robot_33, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0261, lag: 0, problem: ''}
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 9
      machine:
        time_ns: 1798728553731363047
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82491768832
        write_s: 0.0119
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0036
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728554829339323
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82491760640
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_33:
        time_ns: 1798728554832163065
        directory: /fleet/storage/ward/robot_33
        temporary: is below /tmp, which the system cleans
        free_bytes: 82491760640
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
