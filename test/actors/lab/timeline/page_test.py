"""Uses HTML timelines in headless Chromium. Usage: page_test.py MARKUP_PROTOCOL TROUPE_LAB [unittest arguments]"""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from xml.etree import ElementTree

from selenium import webdriver
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.ui import Select

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "support"))
from browser import start_browser  # noqa: E402

MARKUP = "</script><img src=x onerror=alert(1)><!--]]>&amp;"
# The partition loses the second letter, so the fourth one violates the property.
SCRIPT = "1500 partition nodes=n2 lasts=1000; 3500 crash nodes=n3 lasts=1000"


class TimelinePage(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        command = [sys.argv[1], "--seed", "1", "--script", SCRIPT, "--no-shrink"]
        command += ["--timeline", "run.html", "--timeline", "run.svg"]
        done = subprocess.run(command, cwd=cls.directory, capture_output=True, text=True)
        if done.returncode != 1:
            raise AssertionError(f"expected a violation, got status {done.returncode}: {done.stdout}{done.stderr}")
        cls.browser = start_browser(cls.directory / "profile")
        cls.addClassCleanup(cls.browser.quit)

    def setUp(self):
        self.browser.get((self.directory / "run.html").as_uri())

    def tearDown(self):
        # Script errors and breaches of the Content Security Policy appear here.
        self.assertEqual(self.browser.get_log("browser"), [])

    def find(self, selector):
        return self.browser.find_element(By.CSS_SELECTOR, selector)

    def texts(self, selector):
        script = "return [...document.querySelectorAll(arguments[0])].map((each) => each.textContent)"
        return self.browser.execute_script(script, selector)

    def press(self, *keys):
        webdriver.ActionChains(self.browser).send_keys(*keys).perform()

    def current(self):
        return self.texts("#current")[0]

    def message_counts(self):
        shown, _, total, _ = self.texts("#count")[0].split()
        return int(shown), int(total)

    def messages_shown(self):
        return self.message_counts()[0]

    def assert_current_line_in_view(self):
        line, states, footer = (self.find(each).rect for each in (".current .hit", "#states", "#current"))
        self.assertGreaterEqual(line["y"], states["y"] + states["height"])
        self.assertLessEqual(line["y"] + line["height"], footer["y"])

    def test_opens_at_the_violation_with_the_lines_of_the_image(self):
        self.assertIn("violation n2\n<i>two</i> letters at most", self.current())
        self.assert_current_line_in_view()
        image = ElementTree.parse(self.directory / "run.svg").iter("{http://www.w3.org/2000/svg}text")
        times = [each.text for each in image if each.get("class").startswith("time")]
        self.assertGreater(len(times), 12)
        self.assertEqual(self.texts("#lines .time")[-12:], times[-12:])

    def test_steps_with_buttons_and_keys(self):
        self.find("#previous").click()
        self.assertIn("state n2\nletters=3", self.current())
        self.press(Keys.ARROW_LEFT, "k")
        self.assertIn("delivered n1 → ", self.current())
        self.find("#next").click()
        self.assertIn("note n2", self.current())
        self.press(Keys.HOME)
        self.assertIn("Event 1 of", self.current())
        self.assert_current_line_in_view()
        self.press("f")
        self.assertIn("no messages between {n1, n3} and n2", self.current())
        self.find("#violation").click()
        self.assertIn("violation", self.current())

    def test_shows_the_states_at_the_current_event_and_marks_changes(self):
        self.assertEqual(self.texts("#states h2"), ["n1", "n2", "n3 (down)"])
        self.assertEqual(self.texts(".changed"), [])
        self.press(Keys.ARROW_LEFT)
        self.assertEqual(self.texts(".changed"), ["letters=3"])
        self.press(Keys.ARROW_LEFT)
        self.assertEqual(self.texts("#states section:nth-child(2) li"), ["letters=2", 'owner="<u>me</u>"'])
        self.press(Keys.HOME)
        self.assertEqual(self.texts("#states h2"), ["n1", "n2", "n3"])
        self.assertEqual(self.texts("#states li:first-child"), ["letters=0"] * 3)

    def test_filters_messages_by_kind_node_and_text(self):
        Select(self.find("#kind")).select_by_value("letter")
        self.assertEqual(self.messages_shown(), 4)
        self.assertEqual([label[:7] for label in self.texts("#lines .label")], ["letter("] * 4)
        self.find("#text").send_keys("PARTITION")
        self.assertEqual(self.texts("#lines .cause"), [" lost: partition"])
        Select(self.find("#node")).select_by_visible_text("from or to n3")
        self.assertEqual(self.texts("#lines .label"), [])
        self.assertIn("violation", self.current())

    def test_unfolds_a_fold_on_a_click(self):
        before = self.messages_shown()
        fold = self.browser.find_elements(By.CSS_SELECTOR, "[data-type=fold] .on-fold")[-1]
        hidden = int(fold.get_attribute("textContent").split()[0])
        fold.click()
        self.assertEqual(self.messages_shown(), before + hidden)

    def test_reaches_every_event_but_draws_only_those_in_view(self):
        self.find("#folding").click()
        shown, total = self.message_counts()
        self.assertEqual(shown, total)
        self.assertGreater(total, 5000)
        self.press(Keys.HOME, Keys.PAGE_DOWN)
        self.assertIn("Event 21 of", self.current())
        self.assert_current_line_in_view()
        self.assertLess(len(self.texts(".line")), 200)

    def test_shows_background_traffic_on_request(self):
        page = self.directory / "troupe.html"
        command = [sys.argv[2], "run", "--seeds", "1", "--seconds", "3", "--timeline", page]
        subprocess.run(command, check=True, capture_output=True)
        self.browser.get(page.as_uri())
        shown, total = self.message_counts()
        self.assertLess(0, shown)
        self.assertLess(shown, total)
        self.find("#background").click()
        self.assertEqual(self.message_counts(), (total, total))

    def test_markup_stays_text(self):
        self.assertIn("<b>letters</b>", self.browser.title)
        self.assertIn("<b>letters</b>", self.texts("h1")[0])
        self.assertIn(f'letter(text="{MARKUP}")', self.texts("#lines .label"))
        self.assertIn(MARKUP, self.texts("#lines .on-note"))
        self.press("k", "k")
        self.assertIn(MARKUP, self.current())
        self.assertEqual(self.texts("img, image, b, i, u"), [])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
