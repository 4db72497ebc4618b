"""
Membership detection by probing and gossip (SWIM with Lifeguard).

Das, Gupta, Motivala: SWIM, Scalable Weakly-consistent Infection-style Process Group Membership
Protocol (DSN 2002). Dadgar, Phillips, Currey: Lifeguard, Local Health Awareness for More Accurate
Failure Detection (DSN-W 2018).

    swim = Swim(config, random)
    loop:
        # Any number of:
        swim.pass_time(ticks) / swim.receive(...) / swim.record_contact(...) / swim.leave()
        while (effects := swim.take_effects()) is not None:
            ...  # send what it says, tell what it says

State changes only in these calls, and nothing needs to be durable. Any message may be lost,
duplicated, delayed or reordered.

There are two differences from the papers, because DDS frames reach every robot in range. Updates
are broadcast, and a robot that overhears one repeats it less often. A robot from which any message
arrived recently is not probed (`fresh_ticks`); silence only triggers a probe, never a suspicion.
"""
