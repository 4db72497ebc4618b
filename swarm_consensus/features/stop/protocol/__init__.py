"""
State machines for the fleet stop: track stop requests, robots at rest and unreachable robots.

A stop applies to every robot that receives it until the replicated log releases it. Robots relay
stops, so a stop needs neither a majority nor a direct link. Silence never implies that a robot is
at rest: robots are polled, and their answers expire quickly.
"""
