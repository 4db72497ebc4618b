# One robot's belief about one subject, computed from one frame of its own sensor.

std_msgs/Header header      # stamp: acquisition time of the sensor data; frame_id: sensor frame
string robot                # robot that made the observation
string subject              # what the belief is about, e.g. 'sign' or 'sign/object_17'
string[] labels             # possible answers, in order; empty: the subject's configured labels
uint64 labels_hash          # hash of the labels (see docs/wire.md); never 0
float32[] log_likelihood    # calibrated natural-log likelihood of each label, same order as labels
string model_hash           # SHA-256 of the model file, hex; empty if no model was used
uint64 sequence             # sequence number of this robot's beliefs across all subjects, from 1
float32 latency             # time from the sensor stamp to publication, s
