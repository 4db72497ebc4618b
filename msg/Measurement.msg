# One robot's measurement of a subject of numbers.

std_msgs/Header header      # stamp: acquisition time of the sensor data; frame_id: sensor frame
string robot                # robot that measured
string subject              # what was measured, e.g. 'level' or 'level/tank_2'
string[] names              # the subject's `numbers`, in order; empty: they are not checked
float64[] values            # value of each number, in the subject's units; an angle in rad
float64[] deviations        # standard deviation of the error of each value, greater than 0
string model_hash           # SHA-256 of the model file, hex; empty if no model was used
