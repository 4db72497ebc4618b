file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true}, "consensus": {"memory": true},
    "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 42
shell: {ROS_DOMAIN_ID: '41'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '42', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary, swarm-open]
observation:
  swarm: field
  view: {swarm: '', leader: '', term: 0, has_quorum: false, quorum_size: 0, robots: [], links: [], parts: [],
    out_of_reach: [], subjects: [], decisions: [], work: {}, alarms: [], other_swarms: []}
  statuses: {}
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798727279014273106
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 83035459584
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798727279015323479
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 83035459584
        write_s: null
        kernel: null
    holds_all: true
    file_is_temporary: true
  network:
    survey:
      addresses: [10.77.0.3]
      hosts:
        10.77.0.1:
          probed: [17900, 17910, 17912, 17914, 17916]
          answered: [17900, 17910]
          refused: [17912, 17914, 17916]
          announced: [[DDS, 42]]
          trials:
          - {large: false, sent_s: 1371.4167, answered: true}
          - {large: true, sent_s: 1371.4168, answered: true}
          - {large: false, sent_s: 1371.5442, answered: true}
          - {large: false, sent_s: 1371.6491, answered: true}
          - {large: true, sent_s: 1371.6493, answered: true}
          - {large: false, sent_s: 1371.7528, answered: true}
          - {large: false, sent_s: 1371.8681, answered: true}
          - {large: true, sent_s: 1371.8683, answered: true}
          - {large: false, sent_s: 1371.986, answered: true}
          reaches_graph: false
          large_bytes: 1500
        10.77.0.2:
          probed: [17900, 17910, 17912, 17914, 17916]
          answered: [17900, 17910]
          refused: [17912, 17914, 17916]
          announced: [[DDS, 42]]
          trials:
          - {large: false, sent_s: 1371.262, answered: true}
          - {large: true, sent_s: 1371.2624, answered: true}
          - {large: false, sent_s: 1371.3644, answered: true}
          - {large: false, sent_s: 1371.4679, answered: true}
          - {large: true, sent_s: 1371.4683, answered: true}
          - {large: false, sent_s: 1371.5971, answered: true}
          - {large: false, sent_s: 1371.7011, answered: true}
          - {large: true, sent_s: 1371.7015, answered: true}
          - {large: false, sent_s: 1371.8076, answered: true}
          - {large: false, sent_s: 1371.9186, answered: true}
          - {large: true, sent_s: 1371.919, answered: true}
          reaches_graph: false
          large_bytes: 1500
      announced: {10.77.0.2: [[DDS, 42]], 10.77.0.1: [[DDS, 42]], 10.77.0.3: [[DDS, 42]]}
      seconds: 8.0277
    view: {swarm: '', leader: '', term: 0, has_quorum: false, quorum_size: 0, robots: [], links: [], parts: [],
      out_of_reach: [], subjects: [], decisions: [], work: {}, alarms: [], other_swarms: []}
