"""Execution providers: availability, options and fallbacks."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import difflib
import platform
import re

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.errors import ModelError, describe_error

CPU = 'CPUExecutionProvider'
TENSORRT = 'TensorrtExecutionProvider'
OPENVINO = 'OpenVINOExecutionProvider'
# The builds of onnxruntime on PyPI that have an accelerator, on x86-64.
PACKAGES = {
    'CUDAExecutionProvider': 'onnxruntime-gpu',
    TENSORRT: 'onnxruntime-gpu',
    OPENVINO: 'onnxruntime-openvino',
}
_OPTION = re.compile(r'(\w+)\.([\w.]+)\s*=\s*(\S.*)')
_OPENVINO_DEVICE = re.compile(r'(CPU|GPU|NPU|AUTO|HETERO|MULTI)([.:_].+)?')
# onnxruntime prefixes errors with the C++ file and function that raised them.
_ERROR_ORIGIN = re.compile(r'^/\S+:\d+ .*?\) (?=[A-Z\[])')


@value
class ProviderChoice:
    """
    Providers to ask onnxruntime for.

    :param use: wanted and available, in order of preference, never empty.
    :param missing: wanted, but not in this build of onnxruntime.
    """

    use: tuple[str, ...]
    missing: tuple[str, ...]


def choose_providers(
    wanted: Sequence[str], known: Sequence[str], available: Sequence[str]
) -> ProviderChoice:
    """
    Select the wanted providers that are available, keeping their order.

    :param known: all provider names that onnxruntime knows.
    :param available: providers in this build of onnxruntime.
    :raises ModelError: a name is unknown, or none of the wanted providers is available.
    """
    for name in wanted:
        if name not in known:
            by_short = {_short(one): one for one in known}
            close = difflib.get_close_matches(_short(name), by_short, 1, 0.6)
            hint = f'; did you mean {by_short[close[0]]!r}?' if close else ''
            raise ModelError(f'providers has {name!r}, which onnxruntime does not know{hint}')
    use = tuple(dict.fromkeys(name for name in wanted if name in available))
    missing = tuple(dict.fromkeys(name for name in wanted if name not in available))
    if not use:
        raise ModelError(
            f'providers wants {", ".join(wanted)}, but this onnxruntime has only '
            f"{', '.join(available)}: add 'CPUExecutionProvider' at the end to fall back to it"
            f'{_install_hint(missing)}'
        )
    return ProviderChoice(use, missing)


def _short(name: str) -> str:
    return name.lower().removesuffix('provider').removesuffix('execution')


def _install_hint(missing: Sequence[str]) -> str:
    if TENSORRT in missing and platform.machine() == 'aarch64':
        return (
            " (PyPI's onnxruntime-gpu for ARM has no TensorRT: install a build for your JetPack in "
            'place of onnxruntime, see docs/sensors.md)'
        )
    packages = dict.fromkeys(PACKAGES[name] for name in missing if name in PACKAGES)
    return f' (install {" or ".join(packages)} in place of onnxruntime)' if packages else ''


def parse_options(entries: Sequence[str], wanted: Sequence[str]) -> dict[str, dict[str, str]]:
    """
    Return the options of each wanted provider; onnxruntime validates them.

    :param entries: the `provider_options` parameter.
    :raises ModelError: an entry is invalid or names a provider that is not wanted.
    """
    options: dict[str, dict[str, str]] = {name: {} for name in wanted}
    by_short = {_short(name): name for name in wanted}
    for entry in entries:
        found = _OPTION.fullmatch(entry.strip())
        if found is None:
            raise ModelError(
                f'provider_options has {entry!r}: write <provider>.<option>=<value>, as in '
                'tensorrt.trt_fp16_enable=true'
            )
        provider, option, setting = found.groups()
        if _short(provider) not in by_short:
            raise ModelError(
                f'provider_options has {entry!r}, but providers has only {", ".join(by_short)}: '
                'add that provider, or correct the name'
            )
        if setting.lower() in ('true', 'false'):
            setting = setting.lower()
        options[by_short[_short(provider)]][option] = setting
    device = options.get(OPENVINO, {}).get('device_type', 'CPU')
    if not _OPENVINO_DEVICE.fullmatch(device):
        # OpenVINO would use its default device without a warning.
        raise ModelError(
            f'openvino.device_type is {device!r}: choose CPU, GPU, NPU, or one such as GPU.1 or '
            'AUTO:GPU,CPU'
        )
    return options


def describe_provider_error(error: Exception) -> str:
    """Shorten the error of a provider to one readable line."""
    return _ERROR_ORIGIN.sub('', describe_error(error))


def describe_fallback(
    choice: ProviderChoice, running: Sequence[str], unused: Mapping[str, str]
) -> str:
    """
    Return a sentence on which wanted providers are unused, or '' if all are used.

    :param running: providers that the session reports as active, in order.
    :param unused: for each available provider that is not running, a phrase that says why.
    """
    reasons = []
    if choice.missing:
        missing = ', '.join(choice.missing)
        reasons.append(f'{missing} not in this build of onnxruntime{_install_hint(choice.missing)}')
    reasons += [f'{name} {unused[name]}' for name in choice.use if name in unused]
    if not reasons:
        return ''
    return f'running on {running[0]}: ' + '; '.join(reasons)
