file:
  text: |
    swarm: ward
    robots: 1
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
    inference: [{task: detection, model: m.onnx, topic: camera/image}]
  domain_id: 37
  link_domain_id: 37
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '37'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '37', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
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
    - {robot: robot_1, heard: true, age_s: 0.133, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798728260938}
    links: []
    parts: [[robot_1]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    detectors:
    - robot: robot_1
      node: inference_node
      model: m.onnx
      topic: /robot_1/camera/image
      state: not working
      problem: 'no frame could be used: frame dropped: encoding ''unheard_of'' is not supported: have
        the driver publish another, such as rgb8 or mono8, or convert the image first; supported are mono8,
        8UC1, rgb8, bgr8, rgba8, bgra8, 8UC3, 8UC4, mono16, 16UC1, rgb16, bgr16, rgba16, bgra16, 16UC3,
        16UC4, 32FC1, uyvy, yuv422, yuyv, yuv422_yuy2, nv12, nv21, bayer_rggb8, bayer_grbg8, bayer_gbrg8,
        bayer_bggr8, bayer_rggb16, bayer_grbg16, bayer_gbrg16, bayer_bggr16'
      rate_hz: null
      detections: ''
      old_s: null
    findings:
    - code: detector-failed
      text: 'detector: no frame could be used: frame dropped: encoding ''unheard_of'' is not supported:
        have the driver publish another, such as rgb8 or mono8, or convert the image first; supported
        are mono8, 8UC1, rgb8, bgr8, rgba8, bgra8, 8UC3, 8UC4, mono16, 16UC1, rgb16, bgr16, rgba16, bgra16,
        16UC3, 16UC4, 32FC1, uyvy, yuv422, yuyv, yuv422_yuy2, nv12, nv21, bayer_rggb8, bayer_grbg8, bayer_gbrg8,
        bayer_bggr8, bayer_rggb16, bayer_grbg16, bayer_gbrg16, bayer_bggr16'
      robots: [robot_1]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728264257921769
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82568929280
        write_s: 0.0042
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.006
    - name: '/robot_1/inference_node: detection'
      level: 2
      message: ''
      values: {received: '29'}
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728264523814402
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82568929280
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
