file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '25'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '25', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_1
    term: 1000745
    has_quorum: true
    quorum_size: 1
    robots:
    - {robot: robot_1, heard: true, age_s: 0.1476, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1000745, commit_index: 1000000003, applied_index: 1000000003, has_quorum: true, bytes_per_second: 0,
      classes: [], refused_frames: 0, lost: false, health: 3, diagnosed: true, incarnation: 1798729314438}
    - {robot: robot_2, heard: true, age_s: 0.3008, state: alive, role: follower, part: learner, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798729315382}
    links:
    - {first: robot_1, second: robot_2, hearing: none}
    parts: [[robot_1], [robot_2]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    findings:
    - code: fenced
      text: the swarm was recovered without robot_2 (generation 1798729310285), so its data is outdated
        and it serves nothing
      fix: stop it, run `swarm recover FILE --robot robot_2 --join 1798729310285` on it, which keeps its
        old files, and start it again
      severity: error
      robots: [robot_2]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798729324842011443
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 77801897984
        write_s: 0.0097
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0055
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 5
      machine:
        time_ns: 1798729324692841100
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 77802827776
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0071
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.0402}
    view:
      swarm: ward
      leader: robot_1
      term: 1000745
      has_quorum: true
      quorum_size: 1
      robots:
      - {robot: robot_1, heard: true, age_s: 0.6041, state: alive, role: leader, part: voter, leader: robot_1,
        term: 1000745, commit_index: 1000000003, applied_index: 1000000003, has_quorum: true, bytes_per_second: 0,
        classes: [], refused_frames: 0, lost: false, health: 3, diagnosed: true, incarnation: 1798729314438}
      - {robot: robot_2, heard: true, age_s: 0.9319, state: alive, role: follower, part: learner, leader: '',
        term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798729315382}
      links:
      - {first: robot_1, second: robot_2, hearing: none}
      parts: [[robot_1], [robot_2]]
      out_of_reach: []
      subjects: []
      decisions: []
      work: {}
      alarms: []
      other_swarms: []
      findings:
      - code: fenced
        text: the swarm was recovered without robot_2 (generation 1798729310285), so its data is outdated
          and it serves nothing
        fix: stop it, run `swarm recover FILE --robot robot_2 --join 1798729310285` on it, which keeps
          its old files, and start it again
        severity: error
        robots: [robot_2]
