"""A stand-in for `launch_ros` 0.28, with the same rules as that for `launch`."""
