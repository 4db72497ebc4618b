# A small copy of an image that has changed a belief, with the boxes of a detector.

std_msgs/Header header      # of the image
string subject              # as in Belief or ZoneView
string label                # the likeliest label of the belief after this image
uint8[] jpeg
