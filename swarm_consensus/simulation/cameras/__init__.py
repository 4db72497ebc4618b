"""
The simulation of live cameras, and the central observer that checks its decisions.

Cameras run at 0.25 to 30 Hz, and models take up to 1.5 s. The seed chooses the level, the policy
and up to 1,000 labels; some seeds have numbers with broken sensors, or `fusion: any`. The rules:

1. Some seconds after a change, the answer is the fusion of the robot's partition. A steady scene
   causes no new decision, log entry or epoch. Beliefs near a tie or near `confidence` are exempt.
2. An answer is at most 0.01 surer than the beliefs, or 0.02 at level `fused`.
3. Images as young as `oldest_age`, plus the time in transit, can give the answer.
4. Numbers are DECIDED exactly within their tolerance, and revised only by that much. Given the
   fusion, a steady interval holds the truth with a probability of at least 90 %.
5. An answer expires at `expires_after`, or earlier if a belief is against it. Subscribers receive
   what a read returns.
6. With `revise: never`, a DECIDED answer stays. At level `agreed`, epochs may repeat until then,
   and a decision that replaces a LOW_CONFIDENCE one is only checked to meet the policy.
7. An instance is forgotten after `keep`, and not earlier.
8. In one run of seven, the policy comes from the log and changes with each scene. No robot uses an
   older one than it has applied, or its file after a restart.
9. Exactly the robots whose beliefs expire between two images report `belief-period-too-long`.
10. A program on each robot holds no answer whose images, or whose robot's last step, are older than
    `expires_after`, and none that beliefs have contradicted for `deadline`. In a steady scene that
    meets the policy, it holds the fusion without a break.
11. With `fusion: any`, the log-odds of sightings add up. No program keeps DECIDED `absent` for much
    longer than `settle` beside a sighting that its robot counts, however weak.

With the smallest file (smallest.py), robots also hang or wait for their disk.
"""
