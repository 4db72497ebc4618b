"""
Trains the detector that finds the objects of the simulation, `models/object_detector.onnx`.

`views.py` renders images with bounding boxes, `network.py` defines the network and its ONNX export,
and `train.py` trains, exports and tests it. Only this package needs PyTorch.
"""
