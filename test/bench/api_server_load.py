"""Loads a cluster through a real kube-apiserver."""

import base64
import contextlib
import http.client
import json
import os
import random
import shutil
import subprocess
import time
from collections.abc import Callable
from typing import Any

import measure
from api_server import ApiServer
from pki import Authority
from server_process import Cluster, wait_until

PROGRAM = shutil.which(os.environ.get("KUBE_APISERVER") or "kube-apiserver")
NAMESPACE = "/api/v1/namespaces/default"
CONFIG_MAPS = f"{NAMESPACE}/configmaps"
OBJECTS, DATA_BYTES = 100, 2048
START_SECONDS = 300

Object = dict[str, Any]


def version() -> str | None:
    """Returns a text such as "Kubernetes v1.34.3", or None without a kube-apiserver."""
    return PROGRAM and subprocess.run([PROGRAM, "--version"], capture_output=True, text=True).stdout.strip()


def request(connection: http.client.HTTPConnection, method: str, path: str, body: Object | None = None) -> Object:
    connection.request(method, path, json.dumps(body) if body else None, {"Content-Type": "application/json"})
    response = connection.getresponse()
    text = response.read().decode()
    if response.status not in (200, 201):
        raise measure.LoadFailed(f"{method} {path}: {response.status} {text}")
    return json.loads(text)


def with_new_data(config_map: Object) -> Object:
    return config_map | {"binaryData": {"data": base64.b64encode(random.randbytes(DATA_BYTES)).decode()}}


def update_and_get(connection: http.client.HTTPConnection, config_map: Object) -> Object:
    """Causes one transaction and one linearizable range. Returns the updated object."""
    path = f"{CONFIG_MAPS}/{config_map['metadata']['name']}"
    updated = request(connection, "PUT", path, with_new_data(config_map))
    if request(connection, "GET", path) != updated:
        raise measure.LoadFailed(f"GET {path} did not return the last update")
    return updated


def list_quiet_resource(connection: http.client.HTTPConnection, after: Object) -> None:
    """kube-apiserver serves it from its watch cache, once that has reached the store's revision."""
    listed = request(connection, "GET", f"{NAMESPACE}/secrets")
    if int(listed["metadata"]["resourceVersion"]) < int(after["metadata"]["resourceVersion"]):
        raise measure.LoadFailed("a consistent list is older than the last update")


def run(
    members: Cluster, ca: Authority, rate: int, seconds: float, lists: bool, at_boundary: Callable[[], None]
) -> list[float]:
    """Updates and gets `rate` objects per second, between two calls of `at_boundary`.

    Returns the latency of each pair in microseconds, from the time it was due. With `lists`, each pair is followed
    by a consistent list, and the latencies are those of the lists.
    """
    assert PROGRAM
    with contextlib.ExitStack() as stack:
        server = ApiServer(os.path.abspath(PROGRAM), members[0].directory.parent, ca, members)
        stack.callback(server.kill)
        paths = ("/readyz", NAMESPACE)
        wait_until(lambda: all(server.request("GET", path)[0] == 200 for path in paths), server.log_tail, START_SECONDS)
        connection = stack.enter_context(contextlib.closing(server.connect()))
        objects = [
            request(connection, "POST", CONFIG_MAPS, with_new_data({"metadata": {"name": f"object-{number:03}"}}))
            for number in range(OBJECTS)
        ]
        time.sleep(min(seconds / 4, 10))  # lets the work that follows the start finish

        at_boundary()
        begin, latencies = time.monotonic(), []
        for number in range(round(rate * seconds)):
            due = begin + number / rate
            time.sleep(max(0, due - time.monotonic()))
            objects[number % OBJECTS] = update_and_get(connection, objects[number % OBJECTS])
            if lists:
                due = time.monotonic()
                list_quiet_resource(connection, objects[number % OBJECTS])
            latencies.append((time.monotonic() - due) * 1e6)
        time.sleep(max(0, begin + seconds - time.monotonic()))
        at_boundary()

        def is_cached() -> bool:
            cached = json.loads(server.request("GET", f"{CONFIG_MAPS}?resourceVersion=0")[1])["items"]
            return [each["binaryData"] for each in cached] == [each["binaryData"] for each in objects]

        wait_until(is_cached, "the last updates in kube-apiserver's watch cache")
        return latencies
