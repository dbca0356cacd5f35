"""Drives the console in a browser, and calls a member's JSON gateway as a second client."""

import base64
import json
import sys
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

from selenium import webdriver
from selenium.common.exceptions import ElementClickInterceptedException, StaleElementReferenceException
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from deadlines import PATIENCE_SECONDS  # noqa: E402
from server_process import wait_until  # noqa: E402

OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def encode(data):
    return base64.b64encode(data.encode() if isinstance(data, str) else data).decode()


class Gateway:
    def __init__(self, member):
        self.member = member
        self.token = None

    def call(self, method, **request):
        """Retries while the cluster is unavailable, as it is during an election."""
        headers = {"Authorization": self.token} if self.token else {}
        post = urllib.request.Request(f"{self.member.url}/v3/{method}", json.dumps(request).encode(), headers)
        replies = []

        def attempt():
            try:
                with OPENER.open(post, timeout=PATIENCE_SECONDS) as response:
                    replies.append(json.load(response))
            except urllib.error.HTTPError as error:
                if error.code != 503:
                    raise AssertionError(f"{method}: {error.read()}") from None
            return replies

        wait_until(attempt, method)
        return replies[0]

    def put(self, key, value, **options):
        """Returns the revision."""
        return int(self.call("kv/put", key=encode(key), value=encode(value), **options)["header"]["revision"])

    def put_all(self, keys, value="v"):
        for start in range(0, len(keys), 100):
            puts = [{"request_put": {"key": encode(key), "value": encode(value)}} for key in keys[start:start + 100]]
            self.call("kv/txn", success=puts)

    def get(self, key):
        return self.call("kv/range", key=encode(key)).get("kvs", [None])[0]

    def value(self, key):
        found = self.get(key)
        return found and base64.b64decode(found.get("value", ""))


class Page:
    def __init__(self, browser, member):
        self.browser = browser
        self.url = f"{member.url}/console/"

    def open(self, view, **parameters):
        query = urllib.parse.urlencode(parameters, quote_via=urllib.parse.quote)
        self.browser.get(f"{self.url}#/{view}?{query}")

    def texts(self, selector):
        """The text of each visible match."""
        return self.browser.execute_script(
            "return [...document.querySelectorAll(arguments[0])].filter((each) => each.checkVisibility())"
            ".map((each) => each.textContent)", selector)

    def until(self, condition, what):
        wait_until(condition, lambda: f"{what}; the page shows: {self.texts('body')[0][:2000]}")

    def see(self, selector, text=""):
        self.until(lambda: any(text in each for each in self.texts(selector)), f"{text!r} in {selector}")

    def see_all(self, selector, texts):
        self.until(lambda: self.texts(selector) == texts, f"{texts} as {selector}")

    def click(self, text, selector="button, a"):
        """Clicks the first enabled match whose text starts with `text`, in the dialog if one is open."""

        def attempt():
            element = self.browser.execute_script(
                "const scope = [...document.querySelectorAll('dialog')].at(-1) ?? document;"
                "const found = [...scope.querySelectorAll(arguments[0])].find((each) => each.checkVisibility()"
                " && !each.disabled && !each.closest('[aria-busy=true]') && each.textContent.startsWith(arguments[1]));"
                "found?.scrollIntoView({block: 'nearest'}); return found",
                selector, text)
            try:
                return element is not None and element.click() is None
            except (StaleElementReferenceException, ElementClickInterceptedException):
                return False

        self.until(attempt, f"a click on {text!r}")

    def second_click(self, text):
        """Ends a double click on a button that its first click has brought under the pointer."""
        self.see("dialog:not([aria-busy=true]) button:enabled", text)
        position = self.browser.execute_script(
            "const found = [...document.querySelectorAll('dialog button')]"
            ".find((each) => each.textContent.startsWith(arguments[0]));"
            "found.scrollIntoView({block: 'nearest'}); const box = found.getBoundingClientRect();"
            "return {x: box.x + box.width / 2, y: box.y + box.height / 2}", text)
        for kind in "mousePressed", "mouseReleased":
            self.browser.execute_cdp_cmd(
                "Input.dispatchMouseEvent", {"type": kind, "button": "left", "clickCount": 2, **position})

    def lose_response(self, method):
        """Makes the page's next call of `method` fail after the server has executed it."""
        self.browser.execute_script(
            "const send = fetch; window.fetch = async (path, options) => { const response = await send(path, options);"
            "if (!path.endsWith(arguments[0])) return response; window.fetch = send; throw new TypeError('lost'); }",
            method)

    def field(self, selector):
        self.see(selector)
        return self.browser.find_element(By.CSS_SELECTOR, selector)

    def fill(self, selector, text):
        field = self.field(selector)
        field.clear()
        field.send_keys(text)

    def paste(self, text):
        self.browser.execute_cdp_cmd("Browser.grantPermissions", {"permissions": ["clipboardSanitizedWrite"]})
        self.browser.execute_script("return navigator.clipboard.writeText(arguments[0])", text)
        webdriver.ActionChains(self.browser).key_down(Keys.CONTROL).send_keys("v").key_up(Keys.CONTROL).perform()

    def press(self, *keys):
        webdriver.ActionChains(self.browser).send_keys(*keys).perform()

    def confirm(self, text):
        self.click(text)
        self.see_all("dialog", [])

    def log_in(self, user, password):
        self.fill("#login [name=user]", user)
        self.fill("#login [name=password]", password + "\n")
