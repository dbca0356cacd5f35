"""Checks the dashboard's queries with promtool, and the names in it, the alert rules and their manual page against what
a member, a relay and a backup export.

Usage: names_test.py ROOT TROUPE TROUPECTL
"""

import collections
import contextlib
import itertools
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import yaml

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

import pki
from metrics_pages import backup_metrics, request
from relay_process import Relay
from server_process import Server, free_port

MEMBER_BUDGET, RELAY_BUDGET = 96 << 20, 32 << 20
# Prometheus adds these labels, and the metric `up`.
TARGET_LABELS = {"job", "instance"}
VARIABLES = {"$job": "troupe", "$instance": "a", "$__rate_interval": "1m"}

STRING = r'"[^"]*"'
MATCHER = re.compile(r'(\w+)(=|!=|=~|!~)"([^"]*)"')
GROUPING = re.compile(r"\b(?:by|without|on|ignoring) \(([^)]*)\)")
# A name that is neither an operator nor a function, with its matchers.
SELECTOR = re.compile(rf'{STRING}|\b(?!(?:and|or|unless|offset)\b)([a-z_]\w*)\b(?!\s*\()(?:{{([^}}]*)}})?')
NEW_LABEL = re.compile(rf'"(\w+)"(?:, {STRING}){{3}}\)')  # the last arguments of label_replace
TEMPLATE_LABEL = re.compile(r"{{ ?(?:\$labels\.)?(\w+) ?}}")


def label_values(page):
    """{metric: {label: values}} of a /metrics page."""
    result = {}
    for name, labels in re.findall(r"(?m)^(\w+)(\{.*\})? ", page):
        values = result.setdefault(name, collections.defaultdict(set))
        for label, _, value in MATCHER.findall(labels):
            values[label].add(value)
    return result


def unknown_names(expression, template, exported):
    """The metrics, labels and label values in a query, and in the text for its results, that are not in `exported`."""
    labels = TARGET_LABELS | set(NEW_LABEL.findall(expression))
    for metric, matchers in SELECTOR.findall(GROUPING.sub("", expression)):
        if metric in exported:
            labels |= set(exported[metric])
            for label, operator, value in MATCHER.findall(matchers):
                values = exported[metric].get(label)
                if label not in TARGET_LABELS and (not values or (operator == "=" and value not in values)):
                    yield f"{label}{operator}{value}"
        elif metric not in ("", "up"):
            yield metric
    used = re.findall(r"\w+", " ".join(GROUPING.findall(expression))) + TEMPLATE_LABEL.findall(template)
    yield from (label for label in used if label not in labels)


def alert_rules():
    groups = yaml.safe_load((ROOT / "deploy/monitoring/alerts.yml").read_text())["groups"]
    return [rule for group in groups for rule in group["rules"]]


def dashboard():
    return json.loads((ROOT / "deploy/monitoring/dashboard.json").read_text())


def dashboard_queries():
    """(expression, legend) of each panel and variable, with values in place of Grafana's variables."""
    queries = [
        (target["expr"], target.get("legendFormat", ""))
        for panel in dashboard()["panels"] if panel["type"] != "row"
        for target in panel["targets"]
    ]
    for variable in dashboard()["templating"]["list"]:
        if variable["type"] == "query":
            selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]).groups()
            queries.append((f"count by ({label}) ({selector})", ""))
    return [(re.sub(r"\$\w+", lambda match: VARIABLES[match[0]], query), legend) for query, legend in queries]


class Dashboard(unittest.TestCase):
    def test_promtool_parses_every_query(self):
        rules = [{"record": f"query{n}", "expr": query} for n, (query, _) in enumerate(dashboard_queries())]
        with tempfile.NamedTemporaryFile("w") as file:
            json.dump({"groups": [{"name": "dashboard", "rules": rules}]}, file)
            file.flush()
            command = ["promtool", "check", "rules", file.name]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertIn(f"SUCCESS: {len(rules)} rules found", done.stdout, done.stderr)

    def test_panels_have_distinct_ids_and_do_not_overlap(self):
        ids, cells = collections.Counter(), collections.Counter()
        for panel in dashboard()["panels"]:
            x, y, width, height = (panel["gridPos"][key] for key in "xywh")
            ids[panel["id"]] += 1
            cells.update(itertools.product(range(x, x + width), range(y, y + height)))
        self.assertEqual((max(ids.values()), max(cells.values())), (1, 1))


class ExportedNames(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with contextlib.ExitStack() as stack:
            directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
            authority = pki.Authority(directory / "pki")
            member = Server(TROUPE, directory / "m1", [
                f"--memory-budget-bytes={MEMBER_BUDGET}", f"--witness=https://127.0.0.1:{free_port()}/unused",
                f"--witness-trusted-ca-file={authority.root}"])
            stack.enter_context(member.secure(authority, mutual=False))
            flags = [f"--memory-budget-bytes={RELAY_BUDGET}", "--cacert", str(authority.root)]
            relay = Relay(TROUPE, directory / "r1", [member], flags)
            stack.enter_context(relay.secure(authority, mutual=False))
            backup_page = backup_metrics(TROUPECTL, member, directory / "backup")
            # A quota has no series until it is set, and an alarm none until it is raised.
            request(member, "/v3/keys/set-quota", b'{"quota": {"prefix": "YS8=", "max_keys": 1}}')
            request(member, "/v3/maintenance/alarm", b'{"action": "ACTIVATE", "memberID": 1, "alarm": "CORRUPT"}')
            cls.member_page, cls.relay_page = request(member, "/metrics"), request(relay, "/metrics")
        cls.exported = label_values(cls.member_page + cls.relay_page + backup_page)

    def test_alerts_use_exported_names(self):
        for rule in alert_rules():
            text = " ".join(rule["annotations"].values())
            self.assertEqual(list(unknown_names(rule["expr"], text, self.exported)), [], rule["alert"])

    def test_dashboard_uses_exported_names(self):
        for query, legend in dashboard_queries():
            self.assertEqual(list(unknown_names(query, legend, self.exported)), [], query)

    def test_name_check_reports_unknown_metrics_labels_and_values(self):
        query = 'sum by (job, zone) (rate(troupe_x_total[5m])) or etcd_debugging_server_alarms{alarm_type="X",id=~"1"}'
        self.assertEqual(list(unknown_names(query, "{{pod}} {{ $labels.file }} {{server_id}}", self.exported)),
                         ["troupe_x_total", "alarm_type=X", "id=~1", "zone", "pod", "file"])

    def test_manual_lists_every_alert_and_only_exported_metrics(self):
        page = (ROOT / "docs/operate/monitoring.md").read_text()
        self.assertEqual(set(re.findall(r"`(Troupe\w+)`", page)), {rule["alert"] for rule in alert_rules()})
        name = r"`((?:troupe|etcd)_\w+[a-z])`"
        missing = re.findall(r"^\|[^|]*", page.partition("These are not exported:")[2], re.MULTILINE)
        self.assertEqual(set(re.findall(name, page)) - set(self.exported),
                         {"etcd_selector", *re.findall(name, "".join(missing))})

    def test_members_and_relays_export_their_memory_budget(self):
        self.assertIn(f"\ntroupe_memory_budget_bytes {MEMBER_BUDGET}\n", self.member_page)
        self.assertIn(f"\ntroupe_memory_budget_bytes {RELAY_BUDGET}\n", self.relay_page)

    def test_only_relays_export_the_metric_that_the_rules_recognize_them_by(self):
        self.assertIn("troupe_relay_upstream_connected", label_values(self.relay_page))
        self.assertNotIn("troupe_relay_upstream_connected", label_values(self.member_page))


if __name__ == "__main__":
    ROOT, TROUPE = pathlib.Path(sys.argv.pop(1)), str(pathlib.Path(sys.argv.pop(1)).resolve())
    TROUPECTL = sys.argv.pop(1)
    unittest.main()
