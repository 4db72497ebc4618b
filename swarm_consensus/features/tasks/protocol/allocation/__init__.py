"""
Decentralized task allocation: robots bid for tasks until there are no conflicts.

`bidder.py` implements one robot of the consensus-based bundle algorithm, using `scoring.py`,
`field.py` and `bundle.py`. `board.py` holds the known bids, `messages.py` the messages, and
`terms.py` checks that robots use the same settings. `greedy.py` has the alternatives that need to
know all robots.
"""
