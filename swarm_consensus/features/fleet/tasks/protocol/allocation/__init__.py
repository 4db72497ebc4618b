"""
Decentralized task allocation: robots bid for tasks until there are no conflicts.

`bidder.py` implements one robot of the consensus-based bundle algorithm, using `scoring.py`,
`field.py` and `bundle.py`. `board.py` holds the known bids, and `exchange.py` spreads them with the
messages of `messages.py`. `terms.py` checks that robots use the same settings, and `backoff.py`
skips tasks that find no team. `greedy.py` has the alternatives that need to know all robots.
"""
