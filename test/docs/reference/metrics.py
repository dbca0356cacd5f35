"""metrics.md, from the /metrics pages of a pair of members, a relay and a continuous backup."""

import contextlib
import json
import re
import tempfile
import urllib.error
from collections.abc import Iterator
from pathlib import Path

import pki
from metrics_pages import backup_metrics, request
from relay_process import Relay
from server_process import Server, founding, free_port

from .markdown import code, prose, table
from .sources import ROOT

INTRODUCTION = """\
[Monitoring](../operate/monitoring.md) shows how to scrape these, and which to watch. A histogram is exported as
`NAME_bucket` with the label `le`, `NAME_sum` and `NAME_count`. The metrics of TLS, peers and the witness exist only
where those are in use, and `grpc_server_handling_seconds` needs `--metrics extensive`. Some series appear with their
first event, such as an alarm."""
# A call that declares a metric, with its name and the start of its help.
DECLARATION = re.compile(r'"((?:troupe|etcd|grpc|process|os)_\w+)"(?:,|\)\s*\.Help\()\s*"[A-Z1]')


def provoke_series(leader: Server) -> None:
    """Causes the events without which some metrics have no series."""
    for path in ("/v3/kv/put", "/v3/kv/range"):
        request(leader, path, b'{"key": "aw=="}')
    request(leader, "/v3/keys/set-quota", b'{"quota": {"prefix": "YS8=", "max_keys": 1}}')
    request(leader, "/readyz")
    voter = json.loads(request(leader, "/v3/cluster/member/list", b"{}"))["members"][0]["ID"]
    with contextlib.suppress(urllib.error.HTTPError):
        request(leader, "/v3/cluster/member/promote", json.dumps({"ID": voter}).encode())
    request(leader, "/v3/maintenance/alarm", b'{"action": "ACTIVATE", "memberID": 1, "alarm": "CORRUPT"}')


def scrape(troupe: str, troupectl: str) -> dict[str, str]:
    with contextlib.ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        authority = pki.Authority(directory / "pki")
        members = founding(2, troupe, directory, [
            "--metrics=extensive", f"--witness=https://127.0.0.1:{free_port()}/unused",
            f"--witness-trusted-ca-file={authority.root}"], peer_scheme="https")
        for member in members:
            member.secure(authority, mutual=False)
        leader = stack.enter_context(members).leader()
        relay = Relay(troupe, directory / "r1", [leader], ["--cacert", str(authority.root)])
        stack.enter_context(relay.secure(authority, mutual=False))
        backup = backup_metrics(troupectl, leader, directory / "backup")
        request(relay, "/v3/kv/range", b'{"key": "aw=="}')
        request(relay, "/readyz")
        provoke_series(leader)
        return {"Member": request(leader, "/metrics"), "Relay": request(relay, "/metrics"),
                "troupectl backup run": backup}


def families(text: str) -> Iterator[list[str]]:
    for name, meaning, kind, series in sorted(re.findall(r"# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n((?:\w.*\n)*)", text)):
        labels = sorted(set(re.findall(r'[{,](\w+)="', series)) - {"le"})
        yield [code(name), kind, ", ".join(map(code, labels)), prose(meaning)]


def page(troupe: str, troupectl: str) -> Iterator[str]:
    pages = scrape(troupe, troupectl)
    declared = {name for directory in ("actors", "apps") for path in (ROOT / directory).rglob("*.cpp")
                for name in DECLARATION.findall(path.read_text())}
    if missing := declared - set(re.findall(r"# HELP (\w+) .*\n.*\n\w", "".join(pages.values()))):
        raise LookupError(f"no process exported {sorted(missing)}; extend provoke_series in {__file__}")
    yield from ["# Metrics", INTRODUCTION]
    for heading, text in pages.items():
        yield from [f"## {heading}", table(["metric", "type", "labels", "meaning"], families(text))]
