"""Reads pages from a member or a relay with TLS, and the metrics of a continuous backup."""

import contextlib
import subprocess
import urllib.request

from deadlines import PATIENCE_SECONDS
from server_process import DIE_WITH_PARENT, free_port, wait_until


def request(server, path, body=None):
    with urllib.request.urlopen(server.url + path, body, timeout=PATIENCE_SECONDS,
                                context=server.tls.context()) as response:
        return response.read().decode()


def backup_metrics(troupectl, member, directory):
    address = f"127.0.0.1:{free_port()}"

    def page():
        with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{address}/metrics",
                                                                  timeout=PATIENCE_SECONDS) as response:
            return response.read().decode()

    with subprocess.Popen([*DIE_WITH_PARENT, troupectl, "backup", "run", f"--to={directory}", *member.tls.ctl_flags(),
                           f"--endpoints={member.url}", f"--listen-metrics={address}"],
                          stderr=subprocess.DEVNULL) as process:
        try:
            return wait_until(page, "the metrics of the backup")
        finally:
            process.terminate()
