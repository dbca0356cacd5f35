"""The base class of the console's tests: Chromium, and a cluster of three. Usage of each: SCRIPT TROUPE [-k NAME]"""

import contextlib
import sys
import tempfile
import unittest
from pathlib import Path

from console_page import Gateway, Page, encode

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from browser import start_browser  # noqa: E402
from server_process import founding, wait_until  # noqa: E402

MARKUP = "<img src=x onerror=alert(1)><script>alert(2)&amp;"
MEMBER_MARKUP = "<i>m3<img>"
LARGE_ID = 2**62 + 1  # not a double
NAMES = ".entries td:first-child"
CHANGED_KEYS = ".changes td:nth-child(4)"


def field(number, *parts):
    """A protobuf field of fewer than 16,384 bytes."""
    data = b"".join(part.encode() if isinstance(part, str) else part for part in parts)
    high, low = divmod(len(data), 128)
    return bytes([number << 3 | 2, *([low | 128, high] if high else [low])]) + data


def kubernetes_object(kind, name, *fields):
    return b"k8s\0" + field(1, field(1, "v1"), field(2, kind)) + field(2, field(1, field(1, name)), *fields)


class ConsoleCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        flags = ["--bcrypt-cost=4", "--election-timeout=5000", "--warning-unary-request-duration=1us"]
        cls.members = founding(3, sys.argv[1], directory, flags)
        cls.members[2].name = MEMBER_MARKUP
        for member in cls.members:
            member.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in cls.members)
        cls.enterClassContext(cls.members)
        cls.browser = start_browser(directory / "profile")
        cls.addClassCleanup(cls.browser.quit)
        cls.page = Page(cls.browser, cls.members[0])
        cls.client = Gateway(cls.members[1])

    def tearDown(self):
        # Script errors and breaches of the Content Security Policy appear here. Refused requests are normal.
        problems = [line for line in self.browser.get_log("browser")
                    if line["source"] != "network" and line["level"] in ("SEVERE", "WARNING")]
        self.browser.execute_script("for (const each of document.querySelectorAll('dialog.write')) each.close()")
        self.assertEqual(problems, [])
        self.assertEqual(self.browser.get_cookies(), [])

    def assert_no_markup(self):
        self.assertIsNone(self.browser.execute_script("return document.querySelector('main :is(img, script, i)')"))

    def open_key(self, key, value):
        self.page.open("keys", key=key)
        self.page.see(".value pre", value)

    def assert_ignores_second_clicks(self, *buttons):
        for text in (*buttons, "Cancel"):
            self.page.second_click(text)
            # A write would be in flight, or would have closed the dialog.
            self.assertEqual(len(self.page.texts("dialog:not([aria-busy=true])")), 1, text)

    @contextlib.contextmanager
    def stopped(self, *members):
        for member in members:
            member.kill()
        try:
            yield
        finally:
            for member in members:
                member.start()
            for member in members:
                member.wait_ready()

    def limit(self, pattern, keys):
        """Fills the folders of the keys, and waits until the page's member knows that."""
        self.client.put_all(keys)
        self.client.call("keys/set-quota", quota={"prefix": encode(pattern), "max_keys": 1})
        self.addCleanup(self.client.call, "keys/set-quota", quota={"prefix": encode(pattern)})
        wait_until(lambda: [each.get("state") for each in Gateway(self.members[0]).call("keys/list-quotas")
                            .get("folders", [])] == ["FULL"] * len(keys), "the verdicts")

    def enable_auth(self):
        call = self.client.call
        call("auth/role/add", name="team")
        for kind, folder in (("READWRITE", "/team/own"), ("READ", "/team/shared")):
            permission = {"permType": kind, "key": encode(folder + "/"), "range_end": encode(folder + "0")}
            call("auth/role/grant", name="team", perm=permission)
        for user, role in (("root", "root"), (MARKUP, "team")):
            call("auth/user/add", name=user, password="secret")
            call("auth/user/grant", user=user, role=role)
        call("auth/enable")
        self.client.token = call("auth/authenticate", name="root", password="secret")["token"]
        self.addCleanup(self.browser.get, "about:blank")
        self.addCleanup(self.browser.execute_script, "sessionStorage.clear()")
        self.addCleanup(Gateway(self.members[0]).get, "/")  # waits until the page's member has disabled auth
        self.addCleanup(call, "auth/role/delete", role="team")
        for user in "root", MARKUP:
            self.addCleanup(call, "auth/user/delete", name=user)
        self.addCleanup(setattr, self.client, "token", None)
        self.addCleanup(call, "auth/disable")


def main():
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
