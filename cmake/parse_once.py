"""
Runs a generator of interfaces that takes over what another one has parsed.

Six generators parse each interface anew, with a parser that needs most of a second for it: that is
half of the time of a build. CMake puts this file before the program of each (parse_once.cmake), so
that the first one keeps what it has parsed: in the folder of the build, or for several builds in
the one that SWARM_CONSENSUS_PARSED names.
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
    """Return a function like `parse` that does the same text only once in a build."""

    def parsed(text):
        kept = KEPT / hashlib.sha256(f'{lark.__version__} {text}'.encode()).hexdigest()
        if kept.exists():
            return pickle.loads(kept.read_bytes())  # noqa: S301 -- written below
        tree = parse(text)
        KEPT.mkdir(parents=True, exist_ok=True)
        # Generators run side by side, and none may read half a file.
        own = kept.with_suffix(f'.{os.getpid()}')
        own.write_bytes(pickle.dumps(tree))
        own.replace(kept)
        return tree

    return parsed


if __name__ == '__main__':
    # The parser makes many objects, and Python would search them for garbage all the time.
    gc.set_threshold(100_000)
    parser.get_ast_from_idl_string = parse_once(parser.get_ast_from_idl_string)
    del sys.argv[0]
    runpy.run_path(sys.argv[0], run_name='__main__')
