# What one robot does, according to the log (docs/controls.md).

string robot
string activity             # a stable code, such as free, loaded or needs_person
string text                 # the same in a few words
string reason               # the details
string task                 # the task that it holds, or whose load it has
string order                # out_of_service, charge or go_to; empty if it is in service
string progress             # with an order or "park all": under_way, arrived, failed or unknown
bool may_be_off             # it is out of service and has arrived, so it can be switched off
