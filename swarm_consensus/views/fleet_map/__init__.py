"""The data of the dashboard's map, without ROS: floor plan, poses, routes, objects and links."""
