"""The loads of cost_judge that run troupectl or etcdctl. Their CPU time includes that of the client."""

from collections.abc import Callable

from cost_trial import Trial

# Each scenario is a sequence of command lines, which leaves the past's keys and history as they are.
OF_ETCDCTL = {
    "get-one": ["get {key}"],
    "get-prefix": ["get {prefix} --prefix"],
    "get-json": ["get {prefix} --prefix -w json"],
    "get-keys": ["get {prefix} --prefix --keys-only --rev={revision}"],
    "put": ["put /command value", "del /command"],
    "txn": ["txn"],
    "lease": ["lease grant 600", "lease list", "lease keep-alive --once {lease}", "lease timetolive {lease} --keys",
              "lease revoke {lease}"],
    "lock": ["lock /command true"],
    "endpoint": ["endpoint health", "endpoint status", "endpoint hashkv"],
    "cluster": ["member list", "alarm list", "alarm disarm", "auth status"],
    "defrag": ["defrag"],
    "snapshot": ["snapshot save {work}/saved"],
    "accounts": ["role add new", "role grant-permission new read /new", "user add new:password",
                 "user grant-role new new", "user get new", "role get new", "user list", "role list",
                 "user revoke-role new new", "role revoke-permission new /new", "user delete new", "role delete new"],
}
OF_TROUPECTL = {
    "diff": ["diff {revision} --prefix={prefix}"],
    "undo": ["undo {prefix} --prefix --to-revision={revision} --dry-run"],
    "export": ["export {prefix}", "import {work}/output"],
    "history": ["history {key}"],
    "log": ["log {prefix} -n 10"],
    "ls": ["ls /"],
    "tree": ["tree /"],
    "du": ["du"],
    "status": ["status", "top --once"],
    "quota": ["quota set /command/ --keys=10", "quota list", "quota remove /command/"],
    "snapshot": ["snapshot save {work}/saved", "snapshot status {work}/saved",
                 "snapshot convert --to etcd {work}/saved {work}/converted",
                 "snapshot restore {work}/saved --data-dir={work}/restored", "verify {work}/restored"],
}


def commands(scenarios: dict[str, list[str]]) -> Callable[[Trial], None]:
    def load(trial: Trial) -> None:
        group = trial.draw_group()
        lines = scenarios[trial.draw("call", list(scenarios))]
        values = {
            "key": group.key(group.keys - 1).decode(),
            "prefix": group.prefix.decode(),
            "revision": trial.revision(trial.draw("revision-percent", [50, 99])),
            "lease": f"{trial.root.call('Lease/LeaseGrant', TTL=600).ID:x}",
            "work": trial.work,
        }
        with trial.measured():
            for line in lines:
                trial.run(*(word.format(**values) for word in line.split()))

    return load
