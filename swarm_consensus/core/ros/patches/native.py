"""Examines the loaded Fast DDS through the dynamic linker, without running any of its code."""

from __future__ import annotations

import ctypes
import os
import re

# The newest release whose source was compared with machine_id.py and participant.py. Releases that
# differ only in their third number share a soname.
VERSION_MAX = (3, 6)
# `DomainParticipantFactory::get_instance()`, which identifies the file of Fast DDS.
_FACTORY = '_ZN8eprosima7fastdds3dds24DomainParticipantFactory12get_instanceEv'
_SONAME = re.compile(r'libfast(?:dds|rtps)[^.]*\.so\.(\d+)\.(\d+)')
_RTLD_DL_SYMENT = 1


class UnexpectedLibraryError(Exception):
    """Fast DDS is not as a patch expects, so the patch stays off."""


class _SymbolOrigin(ctypes.Structure):
    """glibc's `Dl_info`."""

    _fields_ = (('file', ctypes.c_char_p), ('unused', ctypes.c_void_p * 3))


class _SymbolEntry(ctypes.Structure):
    """`Elf64_Sym`."""

    _fields_ = (('unused', ctypes.c_byte * 16), ('size', ctypes.c_uint64))


def checked_version(library: ctypes.CDLL) -> tuple[int, int]:
    """Return the version of the Fast DDS that a library uses, if it is a known one."""
    file, _ = describe_symbol(symbol_address(library, _FACTORY))
    if (soname := _SONAME.match(file)) is None:
        raise UnexpectedLibraryError(f'the version of {file} is unknown')
    version = int(soname[1]), int(soname[2])
    if version > VERSION_MAX:
        raise UnexpectedLibraryError(f'{file} is newer than the versions that were checked')
    return version


def symbol_address(library: ctypes.CDLL, symbol: str) -> int:
    """Return the address of a symbol in a library or its dependencies."""
    try:
        return ctypes.addressof(ctypes.c_char.in_dll(library, symbol))
    except ValueError:
        raise UnexpectedLibraryError(f'the middleware lacks the symbol {symbol}') from None


def describe_symbol(address: int) -> tuple[str, int]:
    """Return the name of the file that defines a symbol, and the symbol's size in bytes."""
    dladdr1 = getattr(ctypes.CDLL(None), 'dladdr1', None)
    if dladdr1 is None or ctypes.sizeof(ctypes.c_void_p) != 8:
        raise UnexpectedLibraryError('Fast DDS can be checked only with a 64-bit glibc')
    origin = _SymbolOrigin()
    entry = ctypes.POINTER(_SymbolEntry)()
    dladdr1(ctypes.c_void_p(address), ctypes.byref(origin), ctypes.byref(entry), _RTLD_DL_SYMENT)
    if not entry:
        raise UnexpectedLibraryError('the dynamic linker cannot describe the symbols of Fast DDS')
    return os.path.basename(os.fsdecode(origin.file)), entry.contents.size
