"""`troupectl downgrade` against Troupe."""

import json

from command_case import CommandCase, main


class Downgrade(CommandCase):
    def setUp(self):
        self.assertEqual(self.ctl("downgrade", "cancel"), ("Downgrade cancel success, cluster version 3.7\n", ""))

    def state(self):
        return json.loads(self.ctl("endpoint", "status", "-w", "json")[0])[0]["Status"]["downgradeInfo"]

    def test_enable_is_recorded_until_canceled(self):
        self.assertEqual(
            self.ctl("downgrade", "validate", "3.6")[0], "Downgrade validate success, cluster version 3.7\n"
        )
        self.assertEqual(self.state(), {})
        self.assertEqual(self.ctl("downgrade", "enable", "3.6")[0], "Downgrade enable success, cluster version 3.7\n")
        self.assertEqual(self.state(), {"enabled": True, "targetVersion": "3.6.0"})
        self.assertIn("downgrade job in progress", self.ctl("downgrade", "validate", "3.6", code=1)[1])
        self.ctl("downgrade", "cancel")
        self.assertEqual(self.state(), {})

    def test_warns_that_troupe_changes_nothing(self):
        for action in ("validate", "enable"):
            self.assertIn("only records a downgrade", self.ctl("downgrade", action, "3.6")[1])

    def test_etcdctl_does_not_warn(self):
        self.assertEqual(self.ctl("downgrade", "validate", "3.6", program=self.etcdctl)[1], "")

    def test_formats_are_those_of_etcdctl(self):
        response = json.loads(self.ctl("downgrade", "validate", "3.6", "-w", "json")[0])
        self.assertEqual((sorted(response), response["version"]), (["header", "version"], "3.7"))
        self.assertTrue(self.ctl("downgrade", "validate", "3.6", "-w", "protobuf")[0].endswith("\x12\x033.7"))
        for name in ("table", "fields"):
            self.assertIn("not supported", self.ctl("downgrade", "enable", "3.6", "-w", name, code=4)[1])
        self.assertEqual(self.state(), {})

    def test_bad_arguments_are_refused(self):
        for arguments, code, error in (
            (["enable"], 128, "TARGET_VERSION not provided"),
            (["enable", ""], 128, "target version not provided"),
            (["validate", "3.6", "3.5"], 128, "too many arguments"),
            (["validate", "3.5"], 1, "etcdserver: invalid downgrade target version"),
            (["enable", "old"], 1, "etcdserver: wrong downgrade target version format"),
        ):
            self.assertEqual(self.ctl("downgrade", *arguments, code=code), ("", f"Error: {error}\n"))


if __name__ == "__main__":
    main()
