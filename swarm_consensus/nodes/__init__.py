"""The rclpy nodes. They convert, enqueue and publish; the logic is in lower-level packages."""
