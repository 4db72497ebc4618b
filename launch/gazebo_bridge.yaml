# The topics between Gazebo and ROS, in the format of ros_gz_bridge. An entry with `{namespace}` is
# repeated for each robot. A `lazy` sensor renders only while its ROS topic has a subscriber.
- ros_topic_name: /clock
  gz_topic_name: /clock
  ros_type_name: rosgraph_msgs/msg/Clock
  gz_type_name: gz.msgs.Clock
  direction: GZ_TO_ROS
- ros_topic_name: /tf
  gz_topic_name: '{namespace}/tf'
  ros_type_name: tf2_msgs/msg/TFMessage
  gz_type_name: gz.msgs.Pose_V
  direction: GZ_TO_ROS
- ros_topic_name: '{namespace}/cmd_vel'
  gz_topic_name: '{namespace}/cmd_vel'
  ros_type_name: geometry_msgs/msg/Twist
  gz_type_name: gz.msgs.Twist
  direction: ROS_TO_GZ
- ros_topic_name: '{namespace}/odom'
  gz_topic_name: '{namespace}/odom'
  ros_type_name: nav_msgs/msg/Odometry
  gz_type_name: gz.msgs.Odometry
  direction: GZ_TO_ROS
- ros_topic_name: '{namespace}/scan'
  gz_topic_name: '{namespace}/scan'
  ros_type_name: sensor_msgs/msg/LaserScan
  gz_type_name: gz.msgs.LaserScan
  direction: GZ_TO_ROS
  lazy: true
- ros_topic_name: '{namespace}/camera/image_raw'
  gz_topic_name: '{namespace}/camera/image_raw'
  ros_type_name: sensor_msgs/msg/Image
  gz_type_name: gz.msgs.Image
  direction: GZ_TO_ROS
  lazy: true
- ros_topic_name: '{namespace}/camera/camera_info'
  gz_topic_name: '{namespace}/camera/camera_info'
  ros_type_name: sensor_msgs/msg/CameraInfo
  gz_type_name: gz.msgs.CameraInfo
  direction: GZ_TO_ROS
  lazy: true
- ros_topic_name: '{namespace}/camera/depth/image_raw'
  gz_topic_name: '{namespace}/camera/depth/image_raw'
  ros_type_name: sensor_msgs/msg/Image
  gz_type_name: gz.msgs.Image
  direction: GZ_TO_ROS
  lazy: true
- ros_topic_name: '{namespace}/camera/depth/camera_info'
  gz_topic_name: '{namespace}/camera/depth/camera_info'
  ros_type_name: sensor_msgs/msg/CameraInfo
  gz_type_name: gz.msgs.CameraInfo
  direction: GZ_TO_ROS
  lazy: true
