file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '8'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '8', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_1
    term: 2
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.0307, state: alive, role: leader, part: voter, leader: robot_1,
      term: 2, commit_index: 3, applied_index: 3, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798727623922}
    - {robot: robot_2, heard: true, age_s: 0.0731, state: alive, role: follower, part: voter, leader: robot_1,
      term: 2, commit_index: 3, applied_index: 3, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798727643836}
    links:
    - {first: robot_1, second: robot_2, hearing: both}
    parts: [[robot_1, robot_2]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    legacy: [robot_2]
    findings:
    - code: release-too-old
      text: 'robot_2 runs an older release, which does not know format 24 that this swarm uses: update
        it'
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798727666446416289
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82860474368
        write_s: 0.0269
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0077
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 6
      machine:
        time_ns: 1798727666390280022
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82860478464
        write_s: 0.026
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0391
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.1036}
    view:
      swarm: ward
      leader: robot_1
      term: 2
      has_quorum: true
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 1.1742, state: alive, role: leader, part: voter, leader: robot_1,
        term: 2, commit_index: 3, applied_index: 3, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798727623922}
      - {robot: robot_2, heard: true, age_s: 0.2053, state: alive, role: pre_candidate, part: voter, leader: '',
        term: 2, commit_index: 3, applied_index: 3, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798727643836}
      links:
      - {first: robot_1, second: robot_2, hearing: both}
      parts: [[robot_1, robot_2]]
      out_of_reach: []
      subjects: []
      decisions: []
      work: {}
      alarms: []
      other_swarms: []
      legacy: [robot_2]
      findings:
      - code: no-quorum
        text: 'no quorum: 2 of 2 robots heard, 2 voters needed'
        fix: enough voters are in reach, but none leads; if this lasts, check `election_ticks`
        severity: error
        robots: [robot_2]
      - code: release-too-old
        text: 'robot_2 runs an older release, which does not know format 24 that this swarm uses: update
          it'
