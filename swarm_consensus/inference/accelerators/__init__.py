"""Execution providers of onnxruntime, and the engines that TensorRT builds."""
