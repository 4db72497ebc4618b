# New content of a shared-state key. Each robot publishes it when it learns of a change. Changes to
# one key that arrive together produce one event.

builtin_interfaces/Time stamp   # when this robot published the event
uint64 sequence             # sequence number of this robot's events since activation, from 1
string key
SharedItem[] items          # all items under the key; empty: the key was removed
