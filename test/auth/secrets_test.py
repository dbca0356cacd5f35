"""No password or token reaches a log, a page or a file, and the audit log records what it should."""

import base64
import secrets
import signal
import subprocess

from auth_case import AuthCase, log_lines, main
from auth_client import BAD_TOKEN, DENIED, LOGIN_FAILED, NO_USER, jwt_flag, new_request, prefix
from server_process import wait_until

LOG_EVERYTHING = ["--log-level=debug", "--warning-apply-duration=1ns", "--warning-unary-request-duration=1ns",
                  "--metrics=extensive", "--enable-pprof"]
PAGES = ["/metrics", "/health", "/livez?verbose", "/readyz?verbose", "/version",
         "/debug/vars", "/debug/requests", "/debug/pprof/cmdline"]


def encodings(secret):
    """The secret in clear, in hex, and in base64 at each of the three offsets within a longer text."""
    data = secret.encode()
    forms = {data, data.hex().encode()}
    for skip in range(3):
        forms |= {encode(data[skip:])[:-4] for encode in (base64.b64encode, base64.urlsafe_b64encode)}
    return forms


class Secrets(AuthCase):
    """CVE-2021-28235 (logs and pages) and GHSA-528j-9r78-wffx (the Raft log and other files)."""

    def setUp(self):
        super().setUp()
        self.secrets = []

    def password(self):
        self.secrets.append(secrets.token_urlsafe(18))
        return self.secrets[-1]

    def login(self, caller, user, password):
        result = caller.login(user, password)
        # The part that cannot be guessed: the signature of a JWT, the letters of a simple token.
        parts = result.token.split(".")
        self.secrets.append(parts[2] if len(parts) == 3 else parts[0])
        return result

    def use_passwords(self, root, user):
        first, second = self.password(), self.password()
        root.call("Auth/UserAdd", name=user, password=first)
        self.assertIn("already exists", root.status("Auth/UserAdd", name=user, password=self.password()))
        self.assertIn("exceeds 72 bytes", root.status("Auth/UserAdd", name="long", password=self.password() * 4))
        root.call("Auth/UserAdd", name=f"{user} robot", password=self.password(), options={"no_password": True})
        old = self.login(root, user, first)
        for method, name in ("Auth/UserAdd", "denied"), ("Auth/UserChangePassword", "root"):
            self.assertEqual(old.status(method, name=name, password=self.password()), DENIED)
        root.call("Auth/UserChangePassword", name=user, password=second)
        self.assertIn("not found", root.status("Auth/UserChangePassword", name="unknown", password=self.password()))
        for name, password in (user, first), ("unknown", self.password()), (f"{user} robot", self.password()):
            self.assertIn("authentication failed", root.status("Auth/Authenticate", name=name, password=password))
        return old, self.login(root, user, second)

    def use_tokens(self, root, old, current):
        unknown = root.with_token(f"{self.password()}.1")
        for caller in root, old, current, unknown, root.with_token(root.token + "x"):
            caller.send("KV/Put", key=b"k")
            caller.send("KV/Range", key=b"k")
            caller.send("Watch/Watch", create_request={"key": b"k"})
            caller.send("Lease/LeaseKeepAlive", ID=1)
            caller.send("Lock/Unlock", key=b"lock/1")
        self.assertEqual(unknown.status("KV/Put", key=b"k"), BAD_TOKEN)

    def send_malformed(self, root):
        for method in "Auth/Authenticate", "Auth/UserAdd", "Auth/UserChangePassword":
            message = new_request(method, name="root", password=self.password()).SerializeToString()
            self.assertIn("error unmarshalling", root.send_bytes(method, message + b"\xff").status)
            password = self.password()
            for rest in f'"{password}', f'"{password}" x}}', f'["{password}"]}}', f'"{password}\\q"}}', password:
                body = '{"name":"root","password":' + rest
                self.assertIn("INVALID_ARGUMENT", root.over_gateway().send_bytes(method, body.encode()).status)
        invalid_utf8 = b"\x0a\x04root\x12\x19" + self.password().encode() + b"\xff"
        self.assertIn("error unmarshalling", root.send_bytes("Auth/Authenticate", invalid_utf8).status)

    def assert_no_secret(self, contents):
        needles = {form: secret for secret in self.secrets for form in encodings(secret)}
        # Preallocated files are mostly zeros.
        contents = {name: data.rstrip(b"\0") for name, data in contents.items()}
        found = [(name, form) for name, data in contents.items() for form in needles if form in data]
        self.assertEqual(found, [])

    def check(self, *flags):
        members = self.start(self.members(3, *LOG_EVERYTHING, *flags)).leader_first()
        anonymous = self.connect(members[1])
        password = self.password()
        anonymous.call("Auth/UserAdd", name="root", password=password)
        anonymous.call("Auth/UserGrantRole", user="root", role="root")
        self.assertIn("not enabled", anonymous.status("Auth/Authenticate", name="root", password=password))
        anonymous.call("Auth/AuthEnable")
        for caller, user in (anonymous, "grpc-user"), (anonymous.over_gateway(), "gateway-user"):
            old, current = self.use_passwords(self.login(caller, "root", password), user)
            self.use_tokens(self.login(caller, "root", password), old, current)
        root = self.login(anonymous, "root", password)
        self.send_malformed(root)

        for member in members:
            caller = self.connect(member, root.token)
            caller.call("KV/Range", key=b"k")
            self.assert_no_secret({page: caller.page(page)[1] for page in PAGES})
        backup = self.directory / "cluster" / "backup.db"
        subprocess.run([self.troupectl, "--endpoints", members[0].address, "--user", f"root:{password}",
                        "snapshot", "save", backup], check=True, capture_output=True)
        # One member flushes its state to tables, and the others leave theirs in the Raft log.
        members[2].signal(signal.SIGTERM)
        members[2].wait_end()
        for member in members:
            member.kill()
        files = {path: path.read_bytes() for path in (self.directory / "cluster").rglob("*") if path.is_file()}
        self.assert_no_secret(files)

        # The search covers the places where these requests went.
        for member in members:
            self.assertTrue(any(b"gateway-user" in files[path] for path in member.data_dir.glob("log/*.seg")))
        slow = [line for line in log_lines(members[1]) if line["msg"] == "request stats"]
        self.assertTrue(any("Authenticate" in str(line) for line in slow))

    def test_simple_tokens_and_passwords_are_in_no_log_page_or_file(self):
        self.check()

    def test_jwts_and_passwords_are_in_no_log_page_or_file(self):
        self.check(jwt_flag(self.directory))


class Audit(AuthCase):
    def audit(self):
        return [line for line in log_lines(self.server) if line.get("audit")]

    def lines_of(self, action):
        """Runs `action` and returns the audit lines that it caused."""
        before = len(self.audit())
        action()
        wait_until(lambda: len(self.audit()) > before, self.server.log_tail)
        return self.audit()[before:]

    def test_each_change_is_logged_with_its_author_and_its_subject(self):
        root = self.single()
        root.add_user("admin")
        root.call("Auth/UserGrantRole", user="admin", role="root")
        admin = root.login("admin")
        changes = [
            ("UserAdd", {"name": "alice", "password": "p"}, ["alice"]),
            ("UserChangePassword", {"name": "alice", "password": "q"}, ["alice"]),
            ("RoleAdd", {"name": "readers"}, ["readers"]),
            ("RoleGrantPermission", {"name": "readers", "perm": prefix("READ", b"docs/")}, ["readers", "docs/"]),
            ("UserGrantRole", {"user": "alice", "role": "readers"}, ["alice", "readers"]),
            ("UserRevokeRole", {"name": "alice", "role": "readers"}, ["alice", "readers"]),
            ("RoleRevokePermission", {"role": "readers", "key": b"docs/", "range_end": b"docs0"}, ["readers", "docs/"]),
            ("RoleDelete", {"role": "readers"}, ["readers"]),
            ("UserDelete", {"name": "alice"}, ["alice"]),
            ("AuthDisable", {}, []),
        ]
        messages = set()
        for method, fields, subjects in changes:
            with self.subTest(method=method):
                (line,) = self.lines_of(lambda m=method, f=fields: admin.call(f"Auth/{m}", **f))
                for value in "admin", *subjects:
                    self.assertIn(value, line.values())
                messages.add(line["msg"])
        (line,) = self.lines_of(lambda: admin.call("Auth/AuthEnable"))
        self.assertEqual(len(messages | {line["msg"]}), len(changes) + 1)

    def test_adding_a_user_without_a_name_is_not_a_denial(self):
        root = self.single()
        before = len(self.audit())
        self.assertIn("user name is empty", root.status("Auth/UserAdd", name="", password="secret"))
        self.lines_of(lambda: root.call("Auth/RoleAdd", name="later"))
        self.assertNotIn("denied a request", [line["msg"] for line in self.audit()[before:]])

    def test_failed_logins_and_denials_are_logged_with_user_and_address(self):
        alice = self.single().add_user("alice", prefix("READ", b"a/"))
        hostile = 'x"\n{"audit":true}'
        for caller in alice, alice.over_gateway():
            for name in "alice", "unknown", hostile:
                (line,) = self.lines_of(lambda c=caller, n=name: c.send("Auth/Authenticate", name=n, password="wrong"))
                self.assertEqual((line["msg"], line["user-name"]), ("failed to authenticate a user", name))
                self.assertIn("127.0.0.1", line["remote"])
        denials = [
            (alice, "alice", "KV/Put", {"key": b"a/1"}),
            (alice, "alice", "KV/Range", {"key": b"b"}),
            (alice, "alice", "KV/Txn", {"success": [{"request_put": {"key": b"b"}}]}),
            (alice, "alice", "Watch/Watch", {"create_request": {"key": b"b"}}),
            (alice, "alice", "Auth/UserList", {}),
            (alice, "alice", "Maintenance/Snapshot", {}),
            (alice.over_gateway(), "alice", "KV/DeleteRange", {"key": b"a/1"}),
            (alice.with_token(None), "", "Lease/LeaseGrant", {"TTL": 10}),
            (alice.with_token("unknown.1"), "", "Cluster/MemberList", {}),
        ]
        for caller, user, method, fields in denials:
            with self.subTest(method=method):
                (line,) = self.lines_of(lambda c=caller, m=method, f=fields: c.send(m, **f))
                self.assertEqual((line["msg"], line["user-name"]), ("denied a request", user))
                self.assertIn(method.split("/")[1], line["request"])
                self.assertIn("127.0.0.1", line["remote"])

    def test_failed_logins_and_denials_are_rate_limited_but_changes_are_not(self):
        root = self.single()
        attempts = 200
        for _ in range(attempts):
            self.assertEqual(root.status("Auth/Authenticate", name="root", password="wrong"), LOGIN_FAILED)
            self.assertEqual(root.with_token(None).status("KV/Put", key=b"k"), NO_USER)
        roles = [f"role-{number}" for number in range(60)]
        for role in roles:
            root.call("Auth/RoleAdd", name=role)
        wait_until(lambda: set(roles) <= {str(each) for line in self.audit() for each in line.values()}, "all changes")
        messages = [line["msg"] for line in self.audit()]
        for message in "failed to authenticate a user", "denied a request":
            self.assertIn(messages.count(message), range(1, attempts // 2), message)


if __name__ == "__main__":
    main(programs=2)
