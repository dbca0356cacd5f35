"""Checks deploy/setup and the package lists that it installs. Usage: packages_test.py ROOT"""

import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest


def compiler(version, name="g++"):
    return f"[ $1 = --version ] && echo {name} {version} || echo {version}"


class PackageLists(unittest.TestCase):
    def test_each_list_is_sorted_and_has_no_duplicates(self):
        for path in [ROOT / "deploy/packages.txt", *ROOT.glob("test/packages*.txt")]:
            names = path.read_text().replace("?", "").split()
            self.assertEqual(names, sorted(set(names)), path)

    def test_a_package_with_a_version_in_its_name_is_optional(self):
        for path in [ROOT / "deploy/packages.txt", *ROOT.glob("test/packages*.txt")]:
            self.assertNotRegex(path.read_text(), r"(?m)-[0-9.]+$", path)

    def test_no_list_has_a_toolchain_that_is_too_old_in_debian(self):
        toolchains = r"(?m)^(cargo|cmake|default-jdk.*|g\+\+|golang-go|maven|npm|python3)$"
        for path in [*ROOT.glob("deploy/**/*packages.txt"), *ROOT.glob("test/packages*.txt")]:
            self.assertNotRegex(path.read_text(), toolchains, path)


class Setup(unittest.TestCase):
    """Runs a copy of the script with a PATH in which apt, dpkg and systemctl are mocks."""

    def changes(self, own_services="", apt_status=0, present="", wanted="etcd-server\nprometheus\n", installed="",
                arguments=(), environment=(), **mocks):
        """Returns the exit status, and the commands that would have changed the system. Of the optional packages, apt
        has only `offered`, and only after an update."""
        home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        programs = {
            "setup": (ROOT / "deploy/setup").read_text().replace("/run/systemd/system", "."),
            "g++": compiler("16.2.0"),
            "cmake": "echo cmake version 4.4.0",
            "id": "echo 0",
            "dpkg": '[ $1 = --print-architecture ] && echo amd64 || echo "$@" >>log',
            "dpkg-query": "sed -e '/:/!s/$/:amd64/' -e 's/.*/installed & /' installed",
            "apt-cache": "[ -f updated ] && [ $2 = offered ] && echo Version: 1",
            "apt-get": f"""[ $1 = install ] || {{ : >updated; exit 0; }}
                while [ $1 != --no-install-recommends ]; do shift; done; shift
                echo install "$@" >>log; printf '%s\\n' "$@" >>installed; exit {apt_status}""",
            "systemctl": f"""case $1 in
                is-*) echo {own_services} | grep -qF $3 ;;
                cat) ;;
                *) echo "$@" >>log ;;
                esac""",
        } | dict.fromkeys(present.split(), "") | mocks
        for name, text in programs.items():
            (home / name).write_text(f"#!/bin/sh\n{text}\n")
            (home / name).chmod(0o755)
        for name in ("cat", "dirname", "env", "grep", "sed", "uname"):
            (home / name).symlink_to(shutil.which(name))
        (home / "packages.txt").write_text(wanted)
        (home / "installed").write_text(installed)
        (home / "log").touch()
        done = subprocess.run([home / "setup", *arguments], cwd=home, env=dict(environment, PATH=str(home)),
                              capture_output=True, text=True)
        self.errors = done.stderr
        return done.returncode, (home / "log").read_text().splitlines()

    def test_new_services_are_left_disabled_and_unmasked_even_if_apt_fails(self):
        for status in (0, 100):
            self.assertEqual(self.changes(apt_status=status), (status, [
                "mask --runtime etcd.service", "mask --runtime prometheus.service", "install etcd-server prometheus",
                "unmask --runtime etcd.service", "disable --now etcd.service",
                "unmask --runtime prometheus.service", "disable --now prometheus.service"]))

    def test_nothing_is_installed_if_the_compiler_or_cmake_is_missing_or_too_old(self):
        for mocks, problem in (({"g++": compiler("12")}, "g++ is version 12"),
                               ({"g++": "exit 127"}, "g++ is missing"),
                               ({"c++": compiler("15.2.0")}, "c++ is version 15.2.0"),
                               ({"c++": compiler("18.1.3", "clang")}, "c++ is version 18.1.3"),
                               ({"environment": {"CXX": "g++-16"}}, "g++-16 is missing"),
                               ({"arguments": ["--arm64"]}, "aarch64-linux-gnu-g++ is missing"),
                               ({"cmake": "echo cmake version 4.3.4"}, "cmake is version 4.3.4"),
                               ({"cmake": "echo cmake version 3.25.1"}, "cmake is version 3.25.1"),
                               ({"g++": "exit 127", "cmake": "exit 127"}, "g++ is missing and cmake is missing")):
            with self.subTest(problem):
                self.assertEqual(self.changes(wanted="jq\n", **mocks), (1, []))
                (message,) = self.errors.splitlines()
                self.assertIn(f"{problem}. Put them first in PATH", message)

    def test_later_versions_and_the_compiler_in_cxx_are_accepted(self):
        for mocks in ({"g++": compiler("17")}, {"c++": compiler("19.1.7", "clang")},
                      {"cmake": "echo cmake version 4.10.0-rc1"}, {"cmake": "echo cmake version 5.0.0"},
                      {"g++": compiler("12"), "g++-16": compiler("16"), "environment": {"CXX": "g++-16 -m64"}}):
            self.assertEqual(self.changes(wanted="jq\n", **mocks), (0, ["install jq"]), mocks)

    def test_the_users_own_services_are_left_alone(self):
        self.assertEqual(self.changes("etcd.service prometheus.service"), (0, ["install etcd-server prometheus"]))

    def test_prometheus_is_not_installed_beside_another_promtool(self):
        self.assertEqual(self.changes("etcd.service", present="promtool"), (0, ["install etcd-server"]))

    def test_an_optional_package_is_installed_only_where_apt_has_it(self):
        self.assertEqual(self.changes(wanted="absent?\njq\noffered?\n"), (0, ["install jq offered"]))
        self.assertEqual(self.changes(wanted="absent?\njq\n", installed="jq:all\n"), (0, []))

    def test_arm64_takes_the_libraries_of_that_architecture_and_native_tools(self):
        self.assertEqual(
            self.changes(wanted="dpkg-dev\nlibfmt-dev\n", installed="libfmt-dev\npkgconf\n",
                         arguments=["--arm64"], **{"aarch64-linux-gnu-g++": compiler("16")}),
            (0, ["--add-architecture arm64", "install dpkg-dev libfmt-dev:arm64 pkgconf:arm64 qemu-user"]))

    def test_a_library_of_another_architecture_does_not_count(self):
        self.assertEqual(self.changes(wanted="libfmt-dev\n", installed="libfmt-dev:arm64\n"),
                         (0, ["install libfmt-dev"]))


if __name__ == "__main__":
    ROOT = pathlib.Path(sys.argv.pop(1))
    unittest.main()
