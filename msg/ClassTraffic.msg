# Message counters of one traffic class on one robot since it was configured. Invariant:
# offered == sent + coalesced + dropped + waiting.

uint8 traffic_class         # a CLASS_ constant of Frame
uint64 offered
uint64 sent
uint64 coalesced            # replaced by a newer message before they were sent
uint64 dropped              # rejected: too large, or the queue of the class was full
uint64 waiting              # queued for the byte budget or for batching
uint64 waiting_bytes
uint64 frames               # frames that carried the sent messages
uint64 plain_bytes          # size of their batches before compression
uint64 bytes                # size of their batches as sent
float32 pressure            # 0: nothing waits for the byte budget; 1: continuous backlog for 1 s
