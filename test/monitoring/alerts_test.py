"""Checks the alert rules with promtool: each alert fires on the series that it is meant for, and not on similar ones.

Usage: alerts_test.py ALERTS_YML
"""

import dataclasses
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import yaml

MIB = 1 << 20
DAY = 86400
# Series have one sample a minute, in promtool's notation. The alerts are checked at the last of 21.
NOW = 20 * 60
# 1 in the last sample only: too short for an alert with `for`.
JUST_NOW = "0x19 1"

RELAY = {"troupe_relay_upstream_connected": 1}
BUDGET = {"troupe_memory_budget_bytes": 256 * MIB}
WATCHERS = "etcd_debugging_mvcc_watcher_total"
BACKUP_AGE = "troupe_backup_age_seconds"
BASE_AGE = "troupe_backup_base_age_seconds"
BASE_INTERVAL = {"troupe_backup_base_interval_seconds": 6 * 3600}
RESIDENT = "process_resident_memory_bytes"
CORRUPT = 'etcd_debugging_server_alarms{alarm_type="CORRUPT",server_id="1"}'
PREFIX_USAGE = 'troupe_prefix_quota_usage_ratio{prefix="/a/"}'
CLIENT_EXPIRY = 'troupe_client_certificate_expiry_timestamp_seconds{file="certificate"}'
PEER_EXPIRY = 'troupe_peer_certificate_expiry_timestamp_seconds{file="certificate"}'
CLIENT_FILE = {"file": "certificate", "listener": "client"}
PEER_FILE = {"file": "certificate", "listener": "peer"}


@dataclasses.dataclass
class Firing:
    """Input series, and the one alert that they cause: $value as its text shows it, and its own labels."""

    series: dict
    value: str = ""
    labels: dict = dataclasses.field(default_factory=dict)
    target_labels: tuple = ("job", "instance")


def unsent(used):
    return {"troupe_client_unsent_bytes": used, "troupe_client_unsent_limit_bytes": 100}


def connections(count, limit):
    return {'troupe_edge_connections{edge="0"}': count, 'troupe_edge_connections_limit{edge="0"}': limit}


def disk(size, available, store):
    return {"troupe_disk_size_bytes": size, "troupe_disk_available_bytes": available,
            "etcd_mvcc_db_total_size_in_bytes": store}


def witness(state, values=1):
    return {f'troupe_witness_state{{state="{state}"}}': values}


def lagging(lag, revisions_per_minute):
    return {
        "troupe_relay_upstream_revision": f"{lag}+{revisions_per_minute}x20",
        "troupe_relay_revision": f"0+{revisions_per_minute}x20",
        "troupe_relay_lag_revisions": lag,
    }


# A plain dict is a set of series on which no alert may fire. A number is a constant series.
CASES = {
    "TroupeMemberQuarantined": [
        Firing({"troupe_state_quarantined": 1}),
        {"troupe_state_quarantined": 0},
        {"troupe_state_quarantined": JUST_NOW},
    ],
    "TroupeMemberDegraded": [
        Firing({'troupe_member_degraded{cause="log_slow"}': 1}, labels={"cause": "log_slow"}),
        {'troupe_member_degraded{cause="log_slow"}': 0},
        {'troupe_member_degraded{cause="log_slow"}': JUST_NOW},
    ],
    "TroupeMemberRefusing": [
        Firing({"troupe_member_refusing": 1}),
        {"troupe_member_refusing": 0},
        {"troupe_member_refusing": JUST_NOW},
    ],
    "TroupeDamagedFiles": [
        Firing({'troupe_damaged_files{kind="store"}': 1}),
        Firing({"troupe_store_damage_found_total": "0x5 1x14"}),
        {'troupe_damaged_files{kind="store"}': 0, "troupe_store_damage_found_total": 1},
    ],
    "TroupeDiskNearlyFull": [
        Firing(disk(size=10 << 30, available=900 << 20, store=1 << 20), "900Mi"),
        Firing(disk(size=1 << 40, available=9 << 30, store=8 << 30), "9Gi"),
        disk(size=10 << 30, available=1100 << 20, store=1 << 20),
        disk(size=1 << 40, available=9 << 30, store=1 << 30),
    ],
    "TroupeScrubOverdue": [
        Firing({"troupe_scrub_last_pass_timestamp_seconds": -4 * DAY, "process_start_time_seconds": -4 * DAY}),
        {"troupe_scrub_last_pass_timestamp_seconds": -DAY, "process_start_time_seconds": -4 * DAY},
        {"troupe_scrub_last_pass_timestamp_seconds": -4 * DAY, "process_start_time_seconds": 0},
    ],
    "TroupeCorruptionDetected": [
        Firing({"troupe_state_quarantines_total": "0x5 1x14"}),
        {"troupe_state_quarantines_total": 1},
        {"troupe_state_quarantines_total": "1x5 0x14"},  # restarted
    ],
    "TroupeCorruptAlarm": [
        Firing({CORRUPT: 1, CORRUPT.replace('"1"', '"2"'): 1, **BUDGET}, target_labels=("job",)),
        {CORRUPT: "1x19 0", **BUDGET},
        {CORRUPT.replace("CORRUPT", "NOSPACE"): 1, **BUDGET},
        {CORRUPT: 1},  # etcd
    ],
    "TroupeWitnessUnusable": [
        *(Firing(witness(state)) for state in ("starting", "unavailable", "missing", "outdated", "foreign")),
        *(witness(state) | witness("missing", 0) for state in ("none", "unused", "ready", "held", "held_by_peer")),
        Firing(witness("unavailable", "1x19 0") | witness("missing", JUST_NOW)),
        Firing(witness("none") | witness("ready")),  # as if from two members of one job
        witness("none") | witness("ready") | {"etcd_server_is_learner": 1},
        witness("none") | witness("unused"),
        witness("unavailable", JUST_NOW),
    ],
    "TroupeWritesOnOneDisk": [
        Firing({"troupe_witness_alone": 1}),
        {"troupe_witness_alone": 0},
        {"troupe_witness_alone": JUST_NOW},
    ],
    "TroupePrefixNearQuota": [
        Firing({PREFIX_USAGE: 0.8}, "80%", {"prefix": "/a/"}, target_labels=("job",)),
        {PREFIX_USAGE: 0.79},
        {PREFIX_USAGE: JUST_NOW},
    ],
    "TroupeWritesStopped": [
        Firing({"troupe_rocksdb_writes_stopped": "0x18 1 1"}),
        {"troupe_rocksdb_writes_stopped": 0},
        {"troupe_rocksdb_writes_stopped": JUST_NOW},
    ],
    "TroupeWriteStalls": [
        Firing({"troupe_rocksdb_write_stall_seconds_total": "0+15x20"}, "25%"),
        {"troupe_rocksdb_write_stall_seconds_total": "0+3x20"},
        {"troupe_rocksdb_write_stall_seconds_total": "0x17 60x2"},
    ],
    "TroupeMemberMemoryHigh": [
        Firing({RESIDENT: 930 * MIB, **BUDGET}, "930Mi"),
        {RESIDENT: 910 * MIB, **BUDGET},
        {RESIDENT: 930 * MIB, **BUDGET, **RELAY},
        {RESIDENT: 930 * MIB},  # another program
    ],
    "TroupeRelayMemoryHigh": [
        Firing({RESIDENT: 500 * MIB, WATCHERS: 10, **BUDGET, **RELAY}, "500Mi"),
        {RESIDENT: 500 * MIB, WATCHERS: 100_000, **BUDGET, **RELAY},
        {RESIDENT: 500 * MIB, WATCHERS: 10, **BUDGET},  # a member
    ],
    "TroupeConnectionsNearLimit": [Firing(connections(90, 100), "90%"), connections(70, 100), connections(90, 0)],
    "TroupeUnsentOutputHigh": [Firing(unsent(75), "75%"), unsent(60), unsent("0x18 100 100")],
    "TroupeCertificateExpiresSoon": [
        Firing({CLIENT_EXPIRY: NOW + 13 * DAY, PEER_EXPIRY: NOW + 15 * DAY}, "13d 0h 0m 0s", CLIENT_FILE),
        Firing({CLIENT_EXPIRY: NOW + 15 * DAY, PEER_EXPIRY: NOW + 2 * DAY}, "2d 0h 0m 0s", PEER_FILE),
        Firing({PEER_EXPIRY.replace("peer", "witness"): NOW + 2 * DAY}, "2d 0h 0m 0s",
               PEER_FILE | {"listener": "witness"}),
        {CLIENT_EXPIRY: NOW + 15 * DAY, PEER_EXPIRY: NOW + 15 * DAY},
    ],
    "TroupeCertificateExpiryImminent": [
        Firing({CLIENT_EXPIRY: NOW + DAY, PEER_EXPIRY: NOW + 15 * DAY}, "1d 0h 0m 0s", CLIENT_FILE),
        Firing({CLIENT_EXPIRY: NOW + 15 * DAY, PEER_EXPIRY: NOW - 60}, "-1m 0s", PEER_FILE),
        {CLIENT_EXPIRY: NOW + 300 * DAY},
    ],
    "TroupeCertificateReloadFailing": [
        Firing({"troupe_client_certificate_reload_failing": 1, "troupe_peer_certificate_reload_failing": 0},
               labels={"listener": "client"}),
        Firing({"troupe_client_certificate_reload_failing": 0, "troupe_peer_certificate_reload_failing": 1},
               labels={"listener": "peer"}),
        {"troupe_client_certificate_reload_failing": JUST_NOW, "troupe_peer_certificate_reload_failing": 0},
    ],
    "TroupeRelayLagging": [
        Firing(lagging(20, revisions_per_minute=10), "20"),
        lagging(5000, revisions_per_minute=600_000),  # half a second behind
        lagging(0, revisions_per_minute=0),
    ],
    "TroupeRelayDisconnected": [
        Firing({"troupe_relay_upstream_connected": 0}),
        RELAY,
        {"troupe_relay_upstream_connected": "1x19 0"},
    ],
    "TroupeBackupStale": [
        Firing({BACKUP_AGE: 90}, "90", target_labels=("job",)),
        {BACKUP_AGE: "1x18 61 121"},
        {BACKUP_AGE: 1, BACKUP_AGE + '{pod="standby"}': 900},
    ],
    "TroupeBackupDown": [
        Firing({BACKUP_AGE: "1x5 stale"}, target_labels=("job",)),
        {BACKUP_AGE: 1, BACKUP_AGE + '{pod="replaced"}': "1x5 stale"},
    ],
    "TroupeBackupBaseOverdue": [
        Firing({BASE_AGE: 8 * 3600, **BASE_INTERVAL}, "2h 0m 0s", target_labels=("job",)),
        {BASE_AGE: 6 * 3600 + 1800, **BASE_INTERVAL},
    ],
    "TroupeBackupExpiryFailing": [
        Firing({"troupe_backup_expiry_failing": 1}, target_labels=("job",)),
        {"troupe_backup_expiry_failing": "0x10 1x9"},
    ],
    "TroupeRelayDown": [
        Firing({"up": "1x5 0x14", "troupe_relay_upstream_connected": "1x5 stale"}),
        {"up": 1, **RELAY},
        {"up": 0},  # another program
    ],
    "TroupeRelayRejectingCalls": [
        Firing({"troupe_relay_rejected_calls_total": "0+120x20"}, "2"),
        {"troupe_relay_rejected_calls_total": "0x17 500x2"},
    ],
}


def promtool(*arguments):
    done = subprocess.run(["promtool", *arguments], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise AssertionError(done.stdout + done.stderr)


def input_series(target, selector, values):
    name, _, labels = selector.rstrip("}").partition("{")
    return {
        "series": f'{name}{{job="{target}",instance="{target}",{labels}}}',
        "values": values if isinstance(values, str) else f"{values}x20",
    }


def expected_alert(target, rule, firing):
    labels = {**dict.fromkeys(firing.target_labels, target), **firing.labels, **rule["labels"]}

    def expand(template):
        text = re.sub(r"{{ \$labels\.(\w+) }}", lambda match: labels[match[1]], template)
        return re.sub(r"{{ \$value [^}]*}}", firing.value, text)

    return {"exp_labels": labels, "exp_annotations": {key: expand(text) for key, text in rule["annotations"].items()}}


def promtool_test(rules):
    """All cases as one test, because promtool takes a second for each. Every case is a scrape target of its own."""
    series, checks = [], []
    for name, cases in CASES.items():
        alerts = []
        for number, case in enumerate(cases):
            target = f"{name}-{number}"
            if isinstance(case, Firing):
                alerts.append(expected_alert(target, rules[name], case))
            series += [input_series(target, *each) for each in getattr(case, "series", case).items()]
        checks.append({"eval_time": f"{NOW}s", "alertname": name, "exp_alerts": alerts})
    return {"interval": "1m", "input_series": series, "alert_rule_test": checks}


class Alerts(unittest.TestCase):
    def setUp(self):
        groups = yaml.safe_load(ALERTS.read_text())["groups"]
        self.rules = {rule["alert"]: rule for group in groups for rule in group["rules"]}

    def test_promtool_accepts_the_rules(self):
        promtool("check", "rules", "--lint-fatal", ALERTS)

    def test_each_alert_has_a_severity_and_says_what_happened_and_what_to_do(self):
        for name, rule in self.rules.items():
            self.assertIn(rule["labels"]["severity"], ("warning", "critical"), name)
            self.assertEqual(set(rule["annotations"]), {"summary", "description", "action"}, name)

    def test_each_alert_has_a_firing_and_a_quiet_case(self):
        for name in self.rules:
            self.assertEqual({type(case) for case in CASES.get(name, [])}, {Firing, dict}, name)

    def test_alerts_fire_in_their_cases_only(self):
        tests = [promtool_test(self.rules)]
        with tempfile.NamedTemporaryFile("w") as file:
            json.dump({"rule_files": [str(ALERTS)], "evaluation_interval": "1m", "tests": tests}, file)
            file.flush()
            promtool("test", "rules", file.name)


if __name__ == "__main__":
    ALERTS = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
