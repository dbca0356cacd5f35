"""Keeps a service registered under a lease, and checks that after ten seconds of faults.

Usage: troupe-lab cluster --seeds 10 -- python3 registry.py [--naive]
"""

import base64
import json
import os
import random
import sys
import time
import urllib.request
from http.client import HTTPException
from typing import Any

KEY = base64.b64encode(b"services/web").decode()
NAIVE = "--naive" in sys.argv


def call(path: str, **request: object) -> Any:
    """Calls any member through the JSON gateway. Raises OSError if that fails."""
    url = random.choice(os.environ["ETCD_ENDPOINTS"].split(","))
    with urllib.request.urlopen(f"{url}/v3/{path}", json.dumps(request).encode(), timeout=5) as response:
        return json.load(response)


def refresh(lease: str | None) -> str:
    """Renews the registration, or makes it. Returns its lease."""
    if lease:
        renewed = call("lease/keepalive", ID=lease).get("result", {})
        if NAIVE or "TTL" in renewed:  # An expired lease is no error: its response has no TTL.
            return lease
    granted: str = call("lease/grant", TTL=3)["ID"]
    call("kv/put", key=KEY, lease=granted)
    print("registered", flush=True)
    return granted


def main() -> None:
    lease = None
    end = time.monotonic() + 10
    while time.monotonic() < end:
        try:
            lease = refresh(lease)
        except (OSError, HTTPException) as error:
            print("will retry:", error, flush=True)
        time.sleep(0.5)
    urllib.request.urlopen(os.environ["TROUPE_LAB_URL"] + "/calm", b"").close()
    refresh(lease)
    if "kvs" not in call("kv/range", key=KEY):
        sys.exit("the service runs, but is not registered")


if __name__ == "__main__":
    main()
