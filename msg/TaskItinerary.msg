# The places of a task that was added with `add_task_with_places`, and where its load is.

uint8 WAITING=0             # at the first place; always so for a task with one place
uint8 PICKING_UP=1          # `carrier` may have picked it up
uint8 ON_ROBOT=2
uint8 DELIVERED=3
uint8 ABANDONED=4           # a person gave the transport up

string task
TaskPlace[] places          # one place, or the pickup and the destination of a transport
uint8 load
string carrier              # robot that has, or last had, the load; may be empty
uint64 since                # log index at which `load` last changed
bool cancelled              # the transport was cancelled while a robot had its load
bool unconfirmed            # after a restore or a recovery, `load` may be out of date
uint8 priority              # 0..9; higher goes first
