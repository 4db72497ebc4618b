"""Every change that this package makes to rclpy and the middleware; `catalog.py` lists them."""
