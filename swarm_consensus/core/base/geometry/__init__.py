"""Points, rigid transforms and the tree of frames, without ROS. Units and axes follow REP 103."""
