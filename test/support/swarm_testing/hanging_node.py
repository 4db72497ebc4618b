"""consensus_node on a disk whose writes hang while the file in $HANG_FILE exists."""

from __future__ import annotations

import os
import sys
import time
from typing import Any

from swarm_consensus.core.ros.node.consensus_node import main
from swarm_consensus.core.storage.sqlite import SqliteStorage

if __name__ == '__main__':
    write = SqliteStorage.write

    def hanging_write(*arguments: Any) -> None:
        while os.path.exists(os.environ['HANG_FILE']):
            time.sleep(0.05)
        write(*arguments)

    SqliteStorage.write = hanging_write
    sys.exit(main())
