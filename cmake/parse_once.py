"""
Wrapper that lets interface generators share their parse results.

Six generators each parse every interface, at almost a second per parse, which is half of the build
time. CMake runs each generator through this file (parse_once.cmake), so that the first one caches
its result in the build directory, or in SWARM_CONSENSUS_PARSED to share it between builds.
"""

import gc
import hashlib
import os
from pathlib import Path
import pickle
import runpy
import sys

import lark
from rosidl_parser import parser

KEPT = Path(os.environ.get('SWARM_CONSENSUS_PARSED', 'parsed_interfaces'))


def parse_once(parse):
    """Wrap `parse` with a cache, so that each text is parsed only once per build."""

    def parsed(text):
        kept = KEPT / hashlib.sha256(f'{lark.__version__} {text}'.encode()).hexdigest()
        if kept.exists():
            return pickle.loads(kept.read_bytes())  # noqa: S301 -- written below
        tree = parse(text)
        KEPT.mkdir(parents=True, exist_ok=True)
        # Write atomically, because generators run concurrently.
        own = kept.with_suffix(f'.{os.getpid()}')
        own.write_bytes(pickle.dumps(tree))
        own.replace(kept)
        return tree

    return parsed


if __name__ == '__main__':
    # The parser creates many objects, which would trigger garbage collection constantly.
    gc.set_threshold(100_000)
    parser.get_ast_from_idl_string = parse_once(parser.get_ast_from_idl_string)
    del sys.argv[0]
    runpy.run_path(sys.argv[0], run_name='__main__')
