# Topic and format of records in a stream.

string topic
string encoding             # `cdr`: serialized ROS messages; `json`; empty: plain bytes
string type                 # ROS message type, such as std_msgs/msg/String
string definition           # definition of that type, in MCAP's format
