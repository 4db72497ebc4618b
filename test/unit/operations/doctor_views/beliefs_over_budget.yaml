file:
  text: |
    swarm: ward
    robots: 2
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: ['label_0', 'label_1', 'label_2', 'label_3', 'label_4', 'label_5', 'label_6', 'label_7', 'label_8', 'label_9', 'label_10', 'label_11', 'label_12', 'label_13', 'label_14', 'label_15', 'label_16', 'label_17', 'label_18', 'label_19', 'label_20', 'label_21', 'label_22', 'label_23', 'label_24', 'label_25', 'label_26', 'label_27', 'label_28', 'label_29', 'label_30', 'label_31', 'label_32', 'label_33', 'label_34', 'label_35', 'label_36', 'label_37', 'label_38', 'label_39', 'label_40', 'label_41', 'label_42', 'label_43', 'label_44', 'label_45', 'label_46', 'label_47', 'label_48', 'label_49', 'label_50', 'label_51', 'label_52', 'label_53', 'label_54', 'label_55', 'label_56', 'label_57', 'label_58', 'label_59', 'label_60', 'label_61', 'label_62', 'label_63', 'label_64', 'label_65', 'label_66', 'label_67', 'label_68', 'label_69', 'label_70', 'label_71', 'label_72', 'label_73', 'label_74', 'label_75', 'label_76', 'label_77', 'label_78', 'label_79', 'label_80', 'label_81', 'label_82', 'label_83', 'label_84', 'label_85', 'label_86', 'label_87', 'label_88', 'label_89', 'label_90', 'label_91', 'label_92', 'label_93', 'label_94', 'label_95', 'label_96', 'label_97', 'label_98', 'label_99', 'label_100', 'label_101', 'label_102', 'label_103', 'label_104', 'label_105', 'label_106', 'label_107', 'label_108', 'label_109', 'label_110', 'label_111', 'label_112', 'label_113', 'label_114', 'label_115', 'label_116', 'label_117', 'label_118', 'label_119', 'label_120', 'label_121', 'label_122', 'label_123', 'label_124', 'label_125', 'label_126', 'label_127', 'label_128', 'label_129', 'label_130', 'label_131', 'label_132', 'label_133', 'label_134', 'label_135', 'label_136', 'label_137', 'label_138', 'label_139', 'label_140', 'label_141', 'label_142', 'label_143', 'label_144', 'label_145', 'label_146', 'label_147', 'label_148', 'label_149', 'label_150', 'label_151', 'label_152', 'label_153', 'label_154', 'label_155', 'label_156', 'label_157', 'label_158', 'label_159', 'label_160', 'label_161', 'label_162', 'label_163', 'label_164', 'label_165', 'label_166', 'label_167', 'label_168', 'label_169', 'label_170', 'label_171', 'label_172', 'label_173', 'label_174', 'label_175', 'label_176', 'label_177', 'label_178', 'label_179', 'label_180', 'label_181', 'label_182', 'label_183', 'label_184', 'label_185', 'label_186', 'label_187', 'label_188', 'label_189', 'label_190', 'label_191', 'label_192', 'label_193', 'label_194', 'label_195', 'label_196', 'label_197', 'label_198', 'label_199']}}
    consensus: {bytes_per_second: 20000}
  domain_id: 86
  link_domain_id: 86
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '86'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '86', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_1
    term: 1
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.2181, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 24, applied_index: 24, has_quorum: true, bytes_per_second: 20000, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728537578}
    - {robot: robot_2, heard: true, age_s: 0.4015, state: alive, role: follower, part: voter, leader: robot_1,
      term: 1, commit_index: 24, applied_index: 24, has_quorum: true, bytes_per_second: 20000, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728540381}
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
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0877, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0782, lag: 0, problem: ''}
    findings:
    - code: budget-exceeded
      text: 'bytes_per_second is too low: belief throttled'
      fix: raise it, or lower the rate of beliefs and writes
      robots: [robot_1, robot_2]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728552501001079
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82491777024
        write_s: 0.0123
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0034
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728552310659680
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82491777024
        write_s: 0.0168
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0088
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728553107487338
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82491777024
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_2:
        time_ns: 1798728553127396550
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82491777024
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
