"""Everything that a single-member server stores, read through the client API as plain JSON values."""

import base64
import json
import pathlib
import queue
import subprocess
import sys
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

from auth_client import Caller, password_of
from deadlines import PATIENCE_SECONDS
from etcd_api import Client
from google.protobuf.json_format import MessageToDict
from server_process import Server, ServerFailed
from witness_state import WITNESS_KEY

FIXTURES = pathlib.Path(__file__).resolve().parent / "fixtures"
ALL_KEYS = {"key": b"\0", "range_end": b"\0"}
QUOTA_AND_AUTHOR_LEVEL = 8
QUICK_ELECTION = ["--heartbeat-interval=20", "--election-timeout=200"]


class Connection:
    """Calls that must succeed, as `user` if one is given."""

    def __init__(self, api, server, user=None):
        self.api = api
        self.metadata = ()
        if user:
            with Caller(server) as anonymous:
                self.metadata = [("token", anonymous.login(user).token)]
        self.client = Client(server.address)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.client.close()

    def send(self, method, **fields):
        """The raw answer, and the type of its payload."""
        name = method.split("/")[1].replace("Compact", "Compaction")
        request = getattr(self.api, f"{name}Request")(**fields)
        answer = self.client.call(method, request.SerializeToString(), metadata=self.metadata)
        return answer, getattr(self.api, f"{name}Response")

    def call(self, method, **fields):
        answer, response = self.send(method, **fields)
        if not answer.ok:
            raise ServerFailed(f"{method}: {answer.code} {answer.text}")
        return response.FromString(answer.payload)

    def result(self, method, **fields):
        """The response without its header, or the error text."""
        answer, response = self.send(method, **fields)
        if not answer.ok:
            return answer.text
        message = response.FromString(answer.payload)
        message.ClearField("header")
        return MessageToDict(message)

    def events(self, first, last):
        """The watch events of all keys from revision `first` to `last`, with previous values."""
        create = self.api.WatchCreateRequest(**ALL_KEYS, start_revision=first, prev_kv=True)
        requests = queue.Queue()
        requests.put(self.api.WatchRequest(create_request=create).SerializeToString())
        stream = self.client.stream("Watch/Watch", iter(requests.get, None), self.metadata, timeout=PATIENCE_SECONDS)
        events = []
        try:
            while not events or events[-1].kv.mod_revision < last:
                response = self.api.WatchResponse.FromString(next(stream))
                if response.canceled:
                    raise ServerFailed(f"the watch from revision {first} was cancelled: {response}")
                events += response.events
        finally:
            requests.put(None)
            stream.cancel()
        return [MessageToDict(event) for event in events]


def read_contents(connection):
    """Leaves out what changes with each start: the term, client URLs and the remaining time of leases."""
    header = connection.call("KV/Range", key=b"\0").header
    compacted = connection.call("Maintenance/HashKV").compact_revision
    revisions = range(1, header.revision + 1)
    members = connection.result("Cluster/MemberList", linearizable=True)["members"]
    leases = {}
    for lease in connection.call("Lease/LeaseLeases").leases:
        found = connection.call("Lease/LeaseTimeToLive", ID=lease.ID, keys=True)
        leases[str(lease.ID)] = {"granted_ttl": found.grantedTTL, "keys": sorted(key.hex() for key in found.keys)}
    return {
        "cluster_id": header.cluster_id,
        "member_id": header.member_id,
        "revision": header.revision,
        "compacted": compacted,
        "ranges": {str(at): connection.result("KV/Range", **ALL_KEYS, revision=at) for at in revisions},
        "hashes": {str(at): connection.result("Maintenance/HashKV", revision=at) for at in revisions},
        "events": connection.events(compacted, header.revision),
        "leases": leases,
        "members": [{name: value for name, value in each.items() if name != "clientURLs"} for each in members],
        "alarms": connection.result("Maintenance/Alarm", action="GET"),
    }


def read_secured_contents(api, server):
    """`read_contents` as root, and the users and roles."""
    with Connection(api, server, "root") as store, Caller(server) as anonymous:
        return {**read_contents(store), "accounts": anonymous.login("root").accounts()}


def read_release_contents(api, server, level):
    """`read_secured_contents`, and the quotas and authors that a feature level has."""
    contents = read_secured_contents(api, server)
    if level >= QUOTA_AND_AUTHOR_LEVEL:
        with Caller(server) as anonymous:
            root = anonymous.login("root")
            contents["quotas"] = [MessageToDict(each) for each in root.call("Keys/ListQuotas").quotas]
            contents["authors"] = [MessageToDict(each) for each in root.call("Keys/Log", range_end=b"\0").entries]
    return contents


def v2_call(server, method, path, body=None):
    """Calls /v2/keys as root. Leaves out the remaining time of nodes."""
    login = base64.b64encode(f"root:{password_of('root')}".encode()).decode()
    request = urllib.request.Request(f"{server.url}/v2/keys/{path}", body, {"Authorization": f"Basic {login}"},
                                     method=method)
    with urllib.request.urlopen(request, timeout=PATIENCE_SECONDS) as response:
        return json.load(response, object_hook=lambda fields: {name: fields[name] for name in fields.keys() - {"ttl"}})


def read_v2_keys(server):
    return v2_call(server, "GET", "?recursive=true&sorted=true")


def pair_with_witness(command, directory, arguments=()):
    """Returns two members and their witness, not started. The members store their peer ports, so those are fixed."""
    servers = [Server(command, directory / name, arguments) for name in ("m1", "m2", "witness")]
    *members, witness = servers
    for port, server in enumerate(servers, 12380):
        server.name, server.peer_address = server.directory.name, f"127.0.0.1:{port}"
        server.data_dir = "data"  # relative, to keep local paths out of the files
    for member in members:
        member.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in members)
        member.arguments.append(f"--witness={witness.url}{WITNESS_KEY}")
    return servers


def restore(troupectl, backup, server, *flags):
    """Restores a backup into the data directory of a server that has not started yet."""
    peer = "http://127.0.0.1:2380"  # determines the ids; a member never connects to itself
    flags = [*flags, f"--name={server.name}", f"--initial-cluster={server.name}={peer}"]
    flags += [f"--initial-advertise-peer-urls={peer}", f"--data-dir={server.data_dir}"]
    subprocess.run([troupectl, "snapshot", "restore", backup, *flags], check=True, stdout=subprocess.DEVNULL)
