"""The camera of inference_node: its health, its mount, its calibration and its other users."""
