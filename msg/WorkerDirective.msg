# What a robot's worker has to do while it has no task (docs/controls.md).
# A worker answers an order with a pause, and on `worker_condition` with the code
# `under_way:<order>`, `arrived:<order>` or `failed:<order>`.

uint8 NONE=0                # take tasks
uint8 PARK=1                # go to a parking spot, also from a charger
uint8 PARK_ALL=2            # the same, but a robot on a charger stays there
uint8 CHARGE=3              # charge; `arrived` means that the battery is nearly full
uint8 GO_TO=4               # go to `place`, and stay
uint8 WAIT_AT=5             # stay at `place` and on duty, while a step waits for its confirmation

uint8 kind
uint64 order                # log index of the operator's order; 0 with NONE and WAIT_AT
TaskPlace place
