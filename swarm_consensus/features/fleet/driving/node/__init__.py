"""The ROS clients that nav_worker and route_driver share."""
