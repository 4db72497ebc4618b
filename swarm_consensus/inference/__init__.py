"""
Inference from sensor data to calibrated log-likelihoods, using onnxruntime.

Only `node/` uses ROS. Models are validated at load time, with errors that name the parameter to
change. Invalid sensor data raises FrameError, so that the frame is counted and dropped.
"""
