"""How the console shows and edits large, binary and encoded values."""

import json
import random

from console_case import MARKUP, ConsoleCase, field, kubernetes_object, main
from selenium.webdriver.common.keys import Keys


class Values(ConsoleCase):
    def test_decodes_kubernetes_objects_as_text(self):
        for image in ("old", "new\u202e"):
            self.client.put("/k8s/pod", kubernetes_object("Pod", MARKUP, field(2, field(7, image))))
        self.open_key("/k8s/pod", f'"kind": "Pod",\n  "metadata": {{\n    "name": "{MARKUP}"')
        self.page.see_all(".history del, .history ins", ['    "7": "old"', r'    "7": "new\xe2\x80\xae"'])
        self.assert_no_markup()
        self.page.click("Hex")
        self.page.see(".value pre", "6b 38 73 00")

    def test_binary_keys_and_values_survive_links_and_edits(self):
        key = b"/binary/\xff\x00%&#\\" + "\u202e".encode()
        self.client.put(key, bytes(range(256)))
        self.page.open("keys", prefix="/binary/")
        self.page.click(r"\xff\x00%&#\\\xe2\x80\xae", ".entries a")
        self.page.see(".value pre", "fd fe ff")
        self.page.click("Edit")
        self.page.press("2a ")
        self.page.click("Escaped")
        self.page.confirm("Save")
        self.assertEqual(self.client.value(key), b"*" + bytes(range(256)))

    def test_shows_a_large_value_and_its_diff_in_parts(self):
        for letter in "ab":
            self.client.put("/large", "".join(f"{letter}{n:08}\n" for n in range(100_000)))
        self.open_key("/large", "b00000000")
        self.page.see(".value footer", "Showing the first 4%")
        self.page.see_all(".diff .skipped", ["99,800 more lines removed", "99,800 more lines added"])

    def test_the_editor_saves_pasted_text_unchanged(self):
        cases = (("Text", "a\r\nb\r\n", "Text"), ("Text", "a\r\nb\nc\rd", "Escaped"), ("Escaped", "a\r\nb", "Escaped"),
                 ("Text", r"a\x00b", "Text"))
        for number, (mode, text, final_mode) in enumerate(cases):
            self.page.open("keys", key=f"/pasted/{number}")
            self.page.see(".empty", "This key does not exist")
            self.page.click("Create")
            self.page.click(mode)
            self.page.field("textarea").send_keys("[]", Keys.ARROW_LEFT)
            self.page.paste(text)
            self.page.press("!")
            self.page.see_all("dialog [aria-pressed=true]", [final_mode])
            self.page.see(".hint", r"\xNN")
            self.page.confirm("Create")
            self.assertEqual(self.client.value(f"/pasted/{number}"), f"[{text}!]".encode())

    def test_a_full_width_space_is_text(self):
        self.page.open("live", prefix="/chinese")
        self.page.see("#follow-state", "Following")
        self.client.put("/chinese", "你好\u3000世界")
        self.page.see(".changes td", "你好 世界")
        self.open_key("/chinese", "你好\u3000世界")
        self.page.click("Edit")
        self.page.see_all("dialog [aria-pressed=true]", ["Text"])

    def test_shows_the_first_version_of_a_value_with_many_lines(self):
        for key, value in (("/many/lines", "x\n" * 500_000), ("/many/json", json.dumps([0] * 300_000)),
                           ("/many/bytes", random.Random(1).randbytes(1_000_000))):
            self.client.put(key, value)
            self.page.open("keys", key=key)
            self.page.see(".diff .skipped", "more lines added")
            self.client.put(key, "short")
            self.page.see(".diff .skipped", "more lines removed")

    def test_a_long_insertion_leaves_the_lines_around_it_unchanged(self):
        for middle in "", "new\n" * 100_000:
            self.client.put("/inserted", f"first\n{middle}last")
        self.page.open("keys", key="/inserted")
        self.page.see(".diff .skipped", "99,800 more lines added")
        self.assertEqual(self.page.texts(".diff > div:not(.skipped), .diff del"), ["first", "last"])

    def test_shows_all_of_a_value_with_many_escapes(self):
        self.client.put("/escapes", "line\r\n" * 100_000 + "end")
        self.page.open("keys", key="/escapes")
        for share in 6, 22, 87:
            self.page.see(".value footer", f"the first {share}%")
            self.page.click("Show more", ".value button")
        self.page.see(".value pre", "end")


if __name__ == "__main__":
    main()
