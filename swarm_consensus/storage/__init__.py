"""
State that a robot persists across reboots: its vote, log, agreement statements and boot number.

The port (port.py) has an on-disk implementation and an in-memory one for simulation. Package rules:
import only the standard library and `protocols`; use no clock; acknowledge nothing before it is on
disk; every error names the file and the remedy, and none is fixed by silently discarding data.
"""

from swarm_consensus.storage.errors import (
    StorageDamaged,
    StorageError,
    StorageForeign,
    StorageFull,
    StorageLocked,
    StorageVersionError,
)
from swarm_consensus.storage.folder import default_folder, robot_folder, validate_name
from swarm_consensus.storage.memory import (
    DurabilityPoint,
    MemoryDisk,
    MemoryStorage,
    SimulatedCrash,
)
from swarm_consensus.storage.port import Recovered, Storage
from swarm_consensus.storage.recovery import (
    OnDamage,
    Opened,
    SqlitePlace,
    StorageLocation,
    open_recovering,
)
from swarm_consensus.storage.sqlite import SqliteStorage

__all__ = [
    'DurabilityPoint',
    'MemoryDisk',
    'MemoryStorage',
    'OnDamage',
    'Opened',
    'StorageLocation',
    'Recovered',
    'SimulatedCrash',
    'SqlitePlace',
    'SqliteStorage',
    'Storage',
    'StorageDamaged',
    'StorageError',
    'StorageForeign',
    'StorageFull',
    'StorageLocked',
    'StorageVersionError',
    'default_folder',
    'open_recovering',
    'robot_folder',
    'validate_name',
]
