# What one camera sees of the zone of one subject (docs/zones.md).

std_msgs/Header header      # stamp: acquisition time of the image; frame_id: camera frame
string robot                # robot that has the camera
string subject              # the subject with `zone`; `<subject>@<node>` if the robot has several cameras
float64[] zone              # x and y of each corner in turn, m, in the frame of the map
int8[] cells                # log-odds of each cell in tenths: above 0 near a sighting, below 0 if empty, 0 if unseen
string model_hash           # SHA-256 of the model file, hex; empty if no model was used
