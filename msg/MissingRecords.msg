# A range of records that are no longer in a stream.

uint8 EXPIRED=1             # removed by the stream's age or size limit
uint8 COMPACTED=2           # a newer record has the same key
uint8 DAMAGED=3             # the data on disk is corrupt or lost

uint8 reason
uint64 first                # offset of the first missing record
uint64 end                  # offset after the last missing record
uint64 count                # number of missing records in this range
