"""The sockets that the middleware has opened, as the kernel lists them. Needs no ROS."""
