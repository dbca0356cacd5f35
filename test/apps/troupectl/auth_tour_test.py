"""The auth, user and role commands and the login flags give the same output and exit codes as etcdctl's.

Usage: auth_tour_test.py TROUPECTL SERVER [ETCDCTL]
ETCDCTL is Debian's 3.4 by default. With a 3.6, more lines are compared.
"""

import pathlib
import re
import subprocess
import sys
import tempfile

from tour_classes import settle
from tour_steps import in_all_formats, run
from tour_test import ETCDCTL, Server, passes, show

ROOT, ALICE = "--user=root:r", "--user=alice:a"
# etcdctl's log lines, and the complaints of the stty that it runs for a prompt.
NOISE = re.compile(rb'(?m)^(\{"level":|stty: ).*\n')


def lines(*all_lines, flags=""):
    return [run(f"{line} {flags}") for line in all_lines]


def users():
    yield from lines("auth enable", "auth enable x", "auth disable x", "user list", "user list x", "user add",
                     "user add :p", "user add root:r", "user add root:r", "user add alice --new-user-password=a",
                     "user add cn --no-password", "user add '' --no-password", "user get", "user get nobody",
                     "user delete", "user delete nobody", "user passwd", "user grant-role a", "user revoke-role a",
                     "user grant-role alice nothing", "user revoke-role alice nothing", "user", "role", "auth")
    yield run("user add bob", stdin="b b\nb b\n")
    yield run("user add carol", stdin="c\nd\n")
    yield run("user add carol", stdin="\n")
    yield run("user add carol --interactive=false", stdin=" c ignored\n")
    yield from in_all_formats("user passwd carol", stdin="d\nd\n")
    yield run("user passwd carol --interactive=false", stdin="e\n")
    yield from in_all_formats("user list")


def roles():
    yield from lines("role add", "role add app", "role add app", "role get", "role get nothing", "role delete",
                     "role delete nothing", "role list x", "role get app")
    for form in ("simple", "json", "fields", "protobuf", "table"):
        yield from lines("user add u:p", "role add r", "role grant-permission r read k", "user grant-role u r",
                         "user get u", "user get u --detail", "user revoke-role u r", "role revoke-permission r k",
                         "role delete r", "user delete u", flags=f"-w {form}")
    ranges = ("k", "a c", "p/ --prefix", "z --from-key", "a b --prefix", "a b --from-key", "a --prefix --from-key")
    for rest in ("app", "app read", "app all k", "nothing read k", *(f"app Read {each}" for each in ranges),
                 "app write w", "app readwrite app/ --prefix"):
        yield run(f"role grant-permission {rest}")
    yield from in_all_formats("role get app")
    yield from in_all_formats("role list")
    for rest in ("", "nothing", *ranges):
        yield run(f"role revoke-permission app {rest}")
    yield run("user grant-role alice app")


def logins():
    yield from lines("put app/a 1 --user=nobody:x", "auth enable", "get app/a", "get app/a --user=alice:wrong",
                     "get app/a --user=nobody:x", "get app/a --user=alice --password=a", "get app/a --user=alice:",
                     "get app/a --password=a", "user get bob '--user=bob:b b'", "user get carol --user=carol:e",
                     "lease grant 5 --user=alice:wrong", "endpoint status --user=alice:wrong")
    yield run("get app/a --user=alice", stdin="a\n")
    yield run("get app/a", environment={"ETCDCTL_USER": "alice:a"})
    yield run("get app/a", environment={"ETCDCTL_USER": "alice", "ETCDCTL_PASSWORD": "a"})
    yield from lines("put app/a 2", "put other 1", "get '' --prefix", "del other", "user list",
                     "user get alice --detail", "role add x", "auth disable", "lock other true", flags=ALICE)
    yield run(f"watch app/a --rev=1 {ALICE}", until_lines=6)
    yield from lines("user delete root", "user revoke-role root root", "user get root", "auth enable", flags=ROOT)


def since_3_6():
    yield from in_all_formats(f"auth status {ROOT}")
    yield from lines("auth status x", "auth status", "endpoint health --user=alice:wrong", f"endpoint health {ALICE}",
                     "endpoint health -w json --user=alice:wrong", "endpoint health --cluster --user=alice:wrong",
                     "snapshot save file --user=alice:wrong", "defrag --user=alice:wrong", "get a --user=cn:x",
                     f"watch other {ALICE}", f"watch other {ALICE} -w json", "get a --cert=/nonexistent")
    yield from lines("role get root", "user get root --detail", "role grant-permission app read ''",
                     "role grant-permission app write '' --prefix", "role grant-permission app read '' z",
                     "role grant-permission app read '' --prefix --from-key", "role get app",
                     "role revoke-permission app '' --from-key", "role revoke-permission app ''", flags=ROOT)
    yield run("make-mirror {endpoint} --dest-user=alice", stdin="wrong\n")


def main(troupectl, server_program, etcdctl=ETCDCTL):
    current = b"version: 3.6" in subprocess.run([etcdctl, "version"], capture_output=True, check=True).stdout
    steps = [*users(), *roles(), *logins(), *(since_3_6() if current else ()), run(f"auth disable {ROOT}")]
    with tempfile.TemporaryDirectory() as directory:
        home = pathlib.Path(directory)
        (home / "etcdctl").symlink_to(pathlib.Path(troupectl).resolve())
        server = Server(server_program, home / "server", ["--bcrypt-cost=4"])
        theirs, ours = passes(server, home, (etcdctl, str(home / "etcdctl")), steps)
    different = 0
    for step, old, new in zip(steps, theirs, ours, strict=True):
        used, old, new = settle(step, old.changed(err=NOISE.sub(b"", old.err)), new)
        if used is None:
            different += 1
            show(step, old, new)
    # Equal failures would hide a tour that never got to log in.
    disabled = ours[-1].out == b"Authentication Disabled\n"
    denied = any(b"permission denied" in each.err for each in ours)
    print(f"{len(steps)} command lines compared: {different} different")
    return 0 if disabled and denied and not different else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
