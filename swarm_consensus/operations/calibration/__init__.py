"""
The logic of `swarm calibrate`.

`target.py` reads a subject from swarm.yaml. `photographs.py` and `recorded.py` turn the user's data
into `Examples`; `image_files.py` and `data_sets/` find the images. `study.py` fits the settings on
one part of them, and chooses the confidence on the other. `report.py`, `plot.py` and
`settings_file.py` present the result.

A detector on a video has its own path, in `video_study.py` and `video_report.py`: `visits.py` reads
the truth, `scoring.py` runs the model, `presence.py` fits its keys, and `subscriber.py` plays them.
"""
