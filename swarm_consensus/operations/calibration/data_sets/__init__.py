"""
Data sets for object detection, as they are published.

`yolo.py`, `coco.py` and `voc.py` each give `Annotations`. `things.py` recognizes the format, and
turns the images into things that are present or absent.
"""
