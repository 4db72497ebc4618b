file:
  text: |
    swarm: ward
    robots: 2
    storage: {folder: storage}
    network: {link: private, link_domain_id: 65}
    subjects: {sign: {labels: [stop, go]}}
    keys: {folder: "/fleet/laptop/keys"}
    members:
      robot_1: {key: b02ddd151218fafe2bf8939a016d75db4f29a98fc5ca9cef2368d9525aee9a13, role: robot}
      robot_2: {key: 2bd3cab9ee432a7b5e988e09ae0fec8cefaa281c8ca164fd8903165e2e0be920, role: robot}
      bob: {key: d4da84ec292c5ea932274cc65130cd869f18eb4752e62015487ad6dd93146a74, role: operator}
  domain_id: 91
  link_domain_id: 65
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '91'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SYSTEM_DEFAULT, ROS_DOMAIN_ID: '13', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view: {swarm: '', leader: '', term: 0, has_quorum: false, quorum_size: 0, robots: [], links: [], parts: [],
    out_of_reach: [], subjects: [], decisions: [], work: {}, alarms: [], other_swarms: []}
  statuses: {}
  station:
    name: '/station_node: station'
    level: 1
    message: ''
    values:
      reason of robot_1: the key of "bob" is not admitted to the swarm
      only robots: robot_1 robot_2
    count: 3
  own_graph_findings:
  - code: no-quorum
    text: 'no quorum: 1 of 2 robots heard, 2 voters needed'
    fix: start or reconnect the voters; if most are gone for good, see `swarm recover`
    severity: error
    robots: [robot_1]
  storage:
    reports:
      robot_1:
        time_ns: 1798733678035241414
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 71819444224
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
