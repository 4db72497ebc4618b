# Battery level of a worker, and its reason for a pause or for being off duty. Optional. Publish it
# before each message on `worker`; it expires after `tasks_silence`.

float64 battery -1.0        # charge, 0..1; negative: unknown
string code                 # short reason, such as `battery` or `stop`; empty while on duty
string reason               # the same for people, such as "its battery is at 12 %"
