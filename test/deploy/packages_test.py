"""Checks deploy/setup and the package lists that it installs. Usage: packages_test.py ROOT"""

import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest


class PackageLists(unittest.TestCase):
    def test_each_list_is_sorted_and_has_no_duplicates(self):
        for path in [ROOT / "deploy/packages.txt", *ROOT.glob("test/packages*.txt")]:
            names = path.read_text().split()
            self.assertEqual(names, sorted(set(names)), path)


class Setup(unittest.TestCase):
    """Runs a copy of the script with a PATH in which apt, dpkg and systemctl are mocks."""

    def changes(self, own_services="", apt_status=0, present="", wanted="etcd-server\nprometheus\n"):
        """Returns the exit status, and the commands that would have changed the system."""
        home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        programs = {
            "setup": (ROOT / "deploy/setup").read_text().replace("/run/systemd/system", "."),
            "id": "echo 0",
            "dpkg-query": "sed 's/$/ installed/' installed",
            "apt-get": f"""[ $1 = install ] || exit 0
                while [ $1 != --no-install-recommends ]; do shift; done; shift
                echo install "$@" >>log; printf '%s\\n' "$@" >installed; exit {apt_status}""",
            "systemctl": f"""case $1 in
                is-*) echo {own_services} | grep -qF $3 ;;
                cat) ;;
                *) echo "$@" >>log ;;
                esac""",
        } | dict.fromkeys(present.split(), "")
        for name, text in programs.items():
            (home / name).write_text(f"#!/bin/sh\n{text}\n")
            (home / name).chmod(0o755)
        for name in ("cat", "dirname", "env", "grep", "sed"):
            (home / name).symlink_to(shutil.which(name))
        (home / "packages.txt").write_text(wanted)
        (home / "installed").touch()
        done = subprocess.run([home / "setup"], cwd=home, env={"PATH": str(home)}, stdout=subprocess.DEVNULL)
        return done.returncode, (home / "log").read_text().splitlines()

    def test_new_services_are_left_disabled_and_unmasked_even_if_apt_fails(self):
        for status in (0, 100):
            self.assertEqual(self.changes(apt_status=status), (status, [
                "mask --runtime etcd.service", "mask --runtime prometheus.service", "install etcd-server prometheus",
                "unmask --runtime etcd.service", "disable --now etcd.service",
                "unmask --runtime prometheus.service", "disable --now prometheus.service"]))

    def test_the_users_own_services_are_left_alone(self):
        self.assertEqual(self.changes("etcd.service prometheus.service"), (0, ["install etcd-server prometheus"]))

    def test_prometheus_is_not_installed_beside_another_promtool(self):
        self.assertEqual(self.changes("etcd.service", present="promtool"), (0, ["install etcd-server"]))

    def test_npm_is_not_installed_beside_another_npm(self):
        self.assertEqual(self.changes(wanted="jq\nnpm\n"), (0, ["install jq npm"]))
        self.assertEqual(self.changes(wanted="jq\nnpm\n", present="npm"), (0, ["install jq"]))


if __name__ == "__main__":
    ROOT = pathlib.Path(sys.argv.pop(1))
    unittest.main()
