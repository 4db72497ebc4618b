"""
Detectors: conversion of network outputs to boxes in a camera image.

The output layout is recognised once, when the model is loaded (recognition.py). Each output then
goes through candidate extraction (heads.py), box decoding and suppression (boxes.py).
"""
