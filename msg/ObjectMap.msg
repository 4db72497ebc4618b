# This robot's copy of the shared object map. The whole map is published on each change, and late
# subscribers receive the latest one.

std_msgs/Header header      # stamp: time for which positions are predicted; frame_id: their frame
MapObject[] objects         # sorted by id
