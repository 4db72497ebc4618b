"""The files of `network.certificates`, and the faults in them that show without a connection."""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from swarm_consensus.core.settings.swarm_paths import missing


class CertificateFiles(NamedTuple):
    """PEM files: the authority of the swarm, and a member's certificate chain and private key."""

    authority: Path
    certificate: Path
    key: Path


def certificate_files(folder: str, name: str) -> CertificateFiles:
    """Return the files of a robot or station; without a name, of any that has its key here."""
    if not name:
        keys = sorted(each.stem for each in Path(folder).glob('*.key') if each.stem != 'ca')
        name = keys[0] if keys else '<name>'
    return CertificateFiles(*(Path(folder, x) for x in ('ca.pem', f'{name}.pem', f'{name}.key')))


def check_certificate(files: CertificateFiles) -> None:
    """
    Check that the files belong together.

    :raises OSError: a file is missing or unreadable.
    :raises ValueError: a file has the wrong content.
    """
    for file in files:
        if problem := missing(file):
            raise OSError(problem)
    authorities = _read_certificates(files.authority)
    chain = _read_certificates(files.certificate)
    try:
        key = load_pem_private_key(files.key.read_bytes(), None)
    except TypeError:
        raise ValueError(f'{files.key} has a passphrase, which Zenoh cannot ask for') from None
    except (ValueError, UnsupportedAlgorithm):
        raise ValueError(f'{files.key} is not a private key in PEM format') from None
    if key.public_key() != chain[0].public_key():
        raise ValueError(f'{files.key} is not the key of {files.certificate}')
    if not any(_is_issued_by(each, authority) for each in chain for authority in authorities):
        raise ValueError(f'{files.certificate} is not signed by the authority {files.authority}')
    if chain[0].version != x509.Version.v3:
        raise ValueError(
            f'{files.certificate} is not of X.509 version 3, which Zenoh requires; '
            'create it with an extension, as in docs/zenoh.md'
        )


def date_problem(files: CertificateFiles) -> str:
    """Return why a certificate is not valid now, or ''; the clock may yet be corrected."""
    try:
        own = _read_certificates(files.certificate)[0]
        now = datetime.now(UTC)
    except (OSError, ValueError):
        # `check_certificate` reports these.
        return ''
    if hasattr(own, 'not_valid_before_utc'):
        start = own.not_valid_before_utc
        end = own.not_valid_after_utc
    else:  # cryptography 41, as in Ubuntu 24.04
        start, end = (x.replace(tzinfo=UTC) for x in (own.not_valid_before, own.not_valid_after))
    if start <= now <= end:
        return ''
    return (
        f'{files.certificate} is valid from {start:%F %R} to {end:%F %R}, but the clock of this '
        f'host shows {now:%F %R} UTC'
    )


def _read_certificates(file: Path) -> list[x509.Certificate]:
    try:
        return x509.load_pem_x509_certificates(file.read_bytes())
    except (ValueError, x509.InvalidVersion):
        raise ValueError(f'{file} is not a certificate in PEM format') from None


def _is_issued_by(certificate: x509.Certificate, authority: x509.Certificate) -> bool:
    try:
        certificate.verify_directly_issued_by(authority)
    except (ValueError, TypeError, InvalidSignature):
        return False
    return True
