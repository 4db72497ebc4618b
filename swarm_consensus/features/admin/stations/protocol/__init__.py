"""
State machines for calls from a station to a robot (docs/wire.md, "Calls").

A station opens a call with an endpoint number and a payload; the robot sends items and an end.
Payloads and items are opaque. Calls belong to a *session*, which is bound to one boot of the robot
and lasts while both sides echo each other's clock. Within a session, data arrives once and in
order, or the session ends; a call never continues in another session.
"""
