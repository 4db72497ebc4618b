# State of one stream in a robot's event log.

string name
uint64 start                # offset of the oldest record
uint64 end                  # offset of the next record to be written
uint64 size                 # size on disk, bytes
string topic                # topic that is recorded into the stream; empty: none
