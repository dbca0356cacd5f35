"""flags.md, from the help of troupe and from its flag table."""

import itertools
import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from man_pages import help_of

from .markdown import code, link, prose, table
from .sources import source

INTRODUCTION = """\
[Configuration](../operate/configuration.md) explains the YAML file and precedence, and
[Setup](setup.md#values) the syntax of values. A flag's
environment variable is its name in upper case, with `_` for `-`, after a prefix: `ETCD_` or `TROUPE_` for a member
(`ETCD_DATA_DIR`), and `TROUPE_RELAY_` for `troupe relay` and `troupe grpc-proxy start`. `--check`, `--help`,
`--version` and the flags of `troupe gateway start` have none."""
SUPPORTED = """\
These are the flags of a member. Those under "Troupe" do not exist in etcd. A program that embeds a node sets the field
of [`node_config`](cpp.md) instead; a flag without a field is handled by the `troupe` program itself."""
# The heading of each other status, the end of the help text that marks it, and its introduction.
STATUSES = {
    "Flags without effect": (r" \(accepted, no effect\)", "These are accepted. A warning names those that differ from "
                                                          "their defaults. The meaning is the one in etcd."),
    "Refused flags": (r"(?= \(refused: )", "A value other than the default stops the start."),
    "Deprecated flags": (r" \(accepted with a warning\)", "These flags of older etcd releases are accepted with a "
                                                          "warning."),
    "Ignored flags": (r"(?<=^Obsolete\.) Ignored, as in etcd\.", "As in etcd, these are ignored with a warning."),
}
SUBCOMMANDS = ("relay", "grpc-proxy start", "gateway start")
# The fields that server_options.cpp computes, by the flags that it reads. The flag table binds the others.
COMPUTED_FIELDS = {
    "data-dir": "data_dir",
    "listen-client-urls": "listen_client",
    "listen-client-http-urls": "listen_client_http",
    "listen-peer-urls": "listen_peer",
    "listen-metrics-urls": "listen_metrics",
    "listen-subscription-urls": "listen_subscription",
    "feature-gates": "check_state peer_local_address prioritize_revocations",
    "initial-cluster": "initial_cluster",
    "initial-cluster-state": "join_existing",
    "auto-compaction-.*": "auto_compaction",
    "client-cert-auth": "client_cert_auth",
    "(cert|key|trusted-ca|client-crl)-file|auto-tls|client-cert-allowed-.*": "client_tls",
    "peer-.*": "peer_tls",
    "cipher-suites|tls-.*-version": "client_tls peer_tls",
    "metrics": "extensive_metrics",
    "snapshot-format": "etcd_snapshots",
    "console": "console",
}


class Flag(NamedTuple):
    section: str
    name: str
    default: str
    help: str

    def row(self) -> list[str]:
        return [code(f"--{self.name}"), code(self.default), prose(self.help)]


def read_flags(troupe: str, command: str) -> Iterator[Flag]:
    for section, block in re.findall(r"(?m)^([\w ]+):\n(  --.*\n(?: .*\n)+)", help_of([troupe], command)):
        for name, quoted, text in re.findall(r"(?m)^  --(\S+) ?(.*)\n((?:    .*\n)+)", block):
            # The help shows no default for a switch such as --version, or for an obsolete flag.
            default = quoted[1:-1] if quoted or "Obsolete." in text else "false"
            yield Flag(section, name, default, " ".join(text.split()))


def config_fields() -> dict[str, str]:
    """The fields of node_config, separated by spaces, by a pattern for the name of their flag."""
    options = source("apps/troupe", "server_options.cpp")
    for field in " ".join(COMPUTED_FIELDS.values()).split():
        if f"node.{field} =" not in options:
            raise LookupError(f"server_options.cpp does not set {field}; correct COMPUTED_FIELDS in {__file__}")
    bound = re.findall(r'\{"([\w-]+)",\s*[\w:]+,\s*field<(.*?)>', source("apps/troupe", "flag_table.cpp"), re.DOTALL)
    return {name: ".".join(re.findall(r"::(\w+)", path)) for name, path in bound} | COMPUTED_FIELDS


def flag_table(flags: Iterable[Flag]) -> str:
    return table(["flag", "default", "meaning"], map(Flag.row, flags))


def page(troupe: str) -> Iterator[str]:
    flags, fields = list(read_flags(troupe, "")), config_fields()

    def field_of(flag: Flag) -> str:
        names = next((names for pattern, names in fields.items() if re.fullmatch(pattern, flag.name)), "")
        return ", ".join(map(code, names.split()))

    headings = ["Supported flags", *STATUSES, *(f"troupe {command}" for command in SUBCOMMANDS)]
    yield from ["# Flags", INTRODUCTION, "\n".join(f"- {link(each, each)}" for each in headings)]
    yield from ["## Supported flags", SUPPORTED]
    supported = [flag for flag in flags if not any(re.search(mark, flag.help) for mark, _ in STATUSES.values())]
    for section, group in itertools.groupby(supported, lambda flag: flag.section):
        yield f"### {section}"
        yield table(["flag", "default", "meaning", "`node_config`"], ([*flag.row(), field_of(flag)] for flag in group))
    for heading, (mark, introduction) in STATUSES.items():
        yield from [f"## {heading}", introduction]
        yield flag_table(flag._replace(help=re.sub(mark, "", flag.help))
                         for flag in flags if re.search(mark, flag.help))
    for command in SUBCOMMANDS:
        yield from [f"## troupe {command}", flag_table(read_flags(troupe, command))]
