"""Builds other projects against Troupe: installed, as a subdirectory, and through FetchContent.

Usage: package_test.py ROOT BUILD_DIRECTORY CMAKE COMPILER [TEST...]
"""

import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from example_test import check_example
from lab_examples_test import EXAMPLES, check_bug
from deadlines import PATIENCE_SECONDS
from server_process import DIE_WITH_PARENT, Server, free_port

HERE = pathlib.Path(__file__).resolve().parent
INTERNAL_HEADER = re.compile(r"rocksdb|raft|protobuf|\.pb\.h|grpc")
NO_PROGRAM_OPTIONS = "-DCMAKE_DISABLE_FIND_PACKAGE_boost_program_options=ON"
NO_SERVER_LIBRARIES = [f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in ("RocksDB", "prometheus-cpp")]
REMEDIES = {"protobuf": r"through\s+FetchContent", "caf_core": r"CAF\s+0.17"}


def run(*command, **options):
    done = subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          **options)
    if done.returncode != 0:
        raise AssertionError(f"{command} ended with status {done.returncode}:\n{done.stdout}")
    return done.stdout


class Project(unittest.TestCase):
    """Helpers for projects outside the checkout."""

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.build = self.directory / "build"

    def configure(self, project, *options):
        source = shutil.copytree(project, self.directory / "source", dirs_exist_ok=True)
        return run(CMAKE, "-S", source, "-B", self.build, "-G", "Ninja", f"-DCMAKE_CXX_COMPILER={COMPILER}", *options)

    def commands(self, target):
        """The commands that would build a target."""
        return run("ninja", "-C", self.build, "-t", "commands", target)

    def check_clashing_names(self):
        link = self.commands("program").splitlines()[-1]
        self.assertIn(" libnode.a", link)
        self.assertIn(" libwatch_remote.a", link)
        self.assertNotIn("libtroupe_", link)
        link = self.commands("troupe_user").splitlines()[-1]
        self.assertIn("libtroupe_client.a", link)
        self.assertIn("libsystemd", link)
        link = self.commands("lab_user").splitlines()[-1]
        self.assertIn("libtroupe_lab.a", link)
        self.assertIn("boost_program_options", link)

    def check_lab_example(self, program):
        check_bug(self, program, EXAMPLES[program.name].bugs[0], self.directory)
        libraries = run("ldd", program)
        self.assertIn("libcaf_core", libraries)
        self.assertNotRegex(libraries, "rocksdb|grpc")

    def check_consumer(self):
        client = self.build / "client_only"
        self.assertIn("nghttp2", run("ldd", client))
        self.assertNotRegex(run("ldd", client), "rocksdb|grpc")

        port = free_port()
        command = [*DIE_WITH_PARENT, self.build / "node_api", self.directory / "data", port, free_port()]
        node = self.enterContext(subprocess.Popen(list(map(str, command)), stdout=subprocess.PIPE, text=True))
        self.addCleanup(node.kill)
        self.assertEqual(node.stdout.readline(), "ready\n")
        run(client, f"127.0.0.1:{port}", "services/web", "10.0.0.1")
        self.assertEqual(node.communicate(timeout=PATIENCE_SECONDS)[0], "local 10.0.0.1\nremote 10.0.0.1\n")
        self.assertEqual(node.returncode, 0)


class Installation(Project):
    """Installs the library into a directory, and then moves that."""

    components = ("development",)

    @classmethod
    def setUpClass(cls):
        directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        for component in cls.components:
            run(CMAKE, "--install", BUILD, "--prefix", "/unused", "--component", component,
                env={**os.environ, "DESTDIR": str(directory)})
        cls.prefix = (directory / "unused").rename(directory / "moved prefix")
        cls.find_it = f"-DCMAKE_PREFIX_PATH={cls.prefix}"


class Installed(Installation):
    def test_has_no_programs_and_no_paths_of_the_build(self):
        self.assertFalse((self.prefix / "bin").exists())
        self.assertEqual(os.listdir(self.prefix / "include"), ["troupe"])
        for file in self.prefix.rglob("*.cmake"):
            for path in (ROOT, BUILD, "/unused"):
                self.assertNotIn(f"{path}/", file.read_text(), file)

    def test_node_api_and_client_without_rocksdb(self):
        self.configure(HERE / "consumer", self.find_it, NO_PROGRAM_OPTIONS)
        run(CMAKE, "--build", self.build, "--parallel", 1)
        self.check_consumer()

    def test_leaves_names_and_settings_to_the_project(self):
        self.configure(HERE / "clashing", self.find_it)
        self.check_clashing_names()

    def test_names_a_missing_dependency(self):
        with self.assertRaisesRegex(AssertionError, "Troupe needs these libraries: RocksDB"):
            self.configure(HERE / "consumer", self.find_it, "-DCMAKE_DISABLE_FIND_PACKAGE_RocksDB=ON")

    def test_component_client_needs_no_library_of_the_server(self):
        self.configure(HERE / "client", self.find_it, *NO_SERVER_LIBRARIES)
        self.assertNotRegex(self.commands("client_only"), "rocksdb|jemalloc|prometheus")

    def test_refuses_another_protobuf_or_caf(self):
        for name, header, version in (("protobuf", "google/protobuf/stubs/common.h", "GOOGLE_PROTOBUF_VERSION 7035001"),
                                      ("caf_core", "caf/detail/build_config.hpp", "CAF_VERSION 10100")):
            other = self.directory / name
            (other / header).parent.mkdir(parents=True)
            (other / header).write_text(f"#define {version}\n")
            (other / f"lib{name}.so").touch()
            for place in ("INSTEAD", "BESIDE"):
                shutil.rmtree(self.build, ignore_errors=True)
                with self.subTest(name=name, place=place), self.assertRaisesRegex(AssertionError, REMEDIES[name]):
                    self.configure(HERE / "client", self.find_it, f"-D{place}={other}/lib{name}.so")

    def test_refuses_caf_0_18(self):
        (self.directory / "caf").mkdir()
        for header in ("config.hpp", "all.hpp"):
            (self.directory / "caf" / header).write_text("#define CAF_VERSION 1800\n")
        with self.assertRaisesRegex(AssertionError, r"CAF\s+0.17\s+\(found\s+0.18.0\)"):
            self.configure(HERE / "consumer", self.find_it, f"-DCAF_INCLUDE_DIR={self.directory}")

    def test_refuses_unsafe_versions_of_rocksdb(self):
        (self.directory / "RocksDBConfig.cmake").write_text("add_library(RocksDB::rocksdb-shared INTERFACE IMPORTED)\n")

        def configure_with(version):
            (self.directory / "RocksDBConfigVersion.cmake").write_text(f"set(PACKAGE_VERSION {version})\n")
            self.configure(HERE / "consumer", self.find_it, f"-DRocksDB_DIR={self.directory}")

        for version in ("8.1.0", "8.3.2", "10.6.0"):
            with self.assertRaisesRegex(AssertionError, rf"RocksDB\s+before[^(]*\(found\s+{version}"):
                configure_with(version)
        for version in ("8.3.3", "10.5.1"):
            configure_with(version)

    def test_component_lab_needs_program_options(self):
        with self.assertRaisesRegex(AssertionError, "component lab needs Boost.Program_options"):
            self.configure(HERE / "clashing", self.find_it, NO_PROGRAM_OPTIONS)


class SharedClient(Installation):
    """GRPC_PREFIX is an installation of a current gRPC and protobuf, to use in place of Debian's."""

    components = ("client", "client_development")

    def setUp(self):
        super().setUp()
        (self.library,) = self.prefix.rglob("libtroupe-client.so")
        self.server = self.enterContext(Server(str(BUILD / "bin/troupe"), self.directory / "store"))

    def test_exports_only_its_own_names_and_loads_no_library_of_the_server(self):
        names = run("nm", "--dynamic", "--defined-only", "--format=just-symbols", self.library).split()
        self.assertEqual([name for name in names if not re.match(r"_Z(NK?|T[ISV]N)6troupe", name)], [])
        self.assertNotRegex(run("ldd", self.library), "protobuf|grpc|caf|rocksdb|systemd|fmt|boost")

    def test_first_program_of_the_manual(self):
        project = self.directory / "first"
        project.mkdir()
        page = (ROOT / "docs/develop/cpp-client.md").read_text()
        for name in ("CMakeLists.txt", "first.cpp"):
            (project / name).write_text(re.search(rf"(?ms)^(?:#|//) {name}\n(.*?)^```", page)[1])
        self.configure(project, self.find_it)
        run(CMAKE, "--build", self.build)
        self.assertEqual(run(self.build / "first", self.server.url),
                         re.search(r"(?ms)^\$ build/first .*?\n(.*?)^```", page)[1])

    def test_runs_beside_grpc_and_the_stubs_of_etcd(self):
        grpc = pathlib.Path(os.environ.get("GRPC_PREFIX", "/usr"))
        schemas = [f"messages/proto/{name}.proto" for name in ("kv", "auth", "rpc")]
        run(grpc / "bin/protoc", "-I", ROOT, f"--cpp_out={self.directory}", *schemas)
        run(grpc / "bin/protoc", "-I", ROOT, f"--grpc_out={self.directory}", schemas[-1],
            f"--plugin=protoc-gen-grpc={grpc}/bin/grpc_cpp_plugin")
        # BuildDependencies.cmake explains the depth.
        search = {"PKG_CONFIG_PATH": f"{self.library.parent}/pkgconfig:{grpc}/lib/pkgconfig",
                  "PKG_CONFIG_MAXIMUM_TRAVERSE_DEPTH": "7"}
        flags = run("pkg-config", "--cflags", "--libs", "troupe-client", "grpc++", "protobuf", env=os.environ | search)
        program = self.directory / "beside_grpc"
        run(COMPILER, "-std=c++23", "-w", "-DNDEBUG", "-I", self.directory, HERE / "beside_grpc.cpp",
            *self.directory.glob("messages/proto/*.cc"), *shlex.split(flags), "-o", program,
            f"-Wl,-rpath,{self.library.parent}:{grpc}/lib")
        self.assertEqual(run(program, self.server.address), "from gRPC\netcdserver: key is not provided\n")


class InstalledSources(Installation):
    def test_each_public_header_compiles_alone_without_internal_headers(self):
        include = self.prefix / "include"
        public = ROOT / "actors/include/troupe"
        names = sorted(str(header.relative_to(public)) for header in public.rglob("*.hpp"))
        lab = [name for name in names if name.startswith("lab")]
        umbrellas = {"lab.hpp": lab, "troupe.hpp": [name for name in names if name not in lab]}
        self.assertLessEqual({*umbrellas, "lab/node.hpp"}, set(names))
        for name in names:
            with self.subTest(name):
                # The examples compile the umbrella headers, so preprocessing is enough for them.
                mode = ["-E", "-o", os.devnull] if name in umbrellas else ["-fsyntax-only"]
                listing = run(COMPILER, "-std=gnu++23", *mode, "-H", "-Wall", "-Wextra", "-Werror",
                              "-Wno-missing-field-initializers", "-I", include, "-I", include / "troupe/detail",
                              "-xc++", "-", input=f"#include <troupe/{name}>\n").replace(str(include), "")
                self.assertEqual([line for line in listing.splitlines() if INTERNAL_HEADER.search(line)], [])
                self.assertEqual([part for part in umbrellas.get(name, []) if f"/troupe/{part}" not in listing], [])

    def test_examples_build_and_run(self):
        self.configure(ROOT / "apps/examples", self.find_it, "-DCMAKE_BUILD_TYPE=Debug")
        run(CMAKE, "--build", self.build, "--parallel", 1, "--target", "three_node_cluster", "bully_election")
        check_example(self, ROOT / "apps/examples/three_node_cluster.cpp", self.build / "three_node_cluster")
        self.check_lab_example(self.build / "lab/bully_election")

    def test_accounts_example_holds_under_faults(self):
        self.configure(ROOT / "apps/examples", self.find_it)
        run(CMAKE, "--build", self.build, "--target", "accounts")
        output = run(sys.executable, "-B", HERE / "mesh_examples_test.py", self.build / "mesh/accounts", "Accounts",
                     env={**os.environ, "TROUPE_FULL_SWEEPS": "1"})
        print(re.search(r"\d+ requests, .*", output)[0])

    def test_chat_example_holds_under_restarts_and_faults(self):
        self.configure(ROOT / "apps/examples", self.find_it)
        run(CMAKE, "--build", self.build, "--target", "chat")
        output = run(sys.executable, "-B", HERE / "chat_example_test.py", self.build / "mesh/chat",
                     BUILD / "bin/troupe", BUILD / "bin/troupectl", env={**os.environ, "TROUPE_FULL_SWEEPS": "1"})
        print(re.search(r"\d+ posts, .*", output)[0])


class Subdirectory(Project):
    def test_leaves_names_and_settings_to_the_project(self):
        self.configure(HERE / "clashing", f"-DTROUPE_SOURCE={ROOT}")
        self.check_clashing_names()

        # The project links only the client, so nothing else is built.
        commands = self.commands("all")
        for unwanted in ("-Werror", "ccache", "-fuse-ld", "rocksdb", "troupe_raft", "troupe_sim", "troupe_lab",
                         "/apps/", "gtest"):
            self.assertNotIn(unwanted, commands.replace(str(ROOT), ""))
        own = next(line for line in commands.splitlines() if "-o uses_troupe/CMakeFiles/troupe_user" in line)
        self.assertRegex(own, r"-std=\w+\+\+23")
        self.assertNotRegex(own, r" -w | -fpch| -fPIC")

        self.assertFalse((self.build / "compile_commands.json").exists())
        self.assertIn("Total Tests: 0", run(pathlib.Path(CMAKE).with_name("ctest"), "--test-dir", self.build, "-N"))
        run(CMAKE, "--install", self.build, "--prefix", self.directory / "prefix")
        self.assertFalse((self.directory / "prefix").exists())

    def test_client_alone_needs_no_library_of_the_server(self):
        options = [f"-DTROUPE_SOURCE={ROOT}", *NO_SERVER_LIBRARIES]
        with self.assertRaisesRegex(AssertionError, "TROUPE_CLIENT_ONLY"):
            self.configure(HERE / "client", *options)
        self.configure(HERE / "client", *options, "-DTROUPE_CLIENT_ONLY=ON")
        self.assertIn("libtroupe_client.a", self.commands("client_only"))
        (self.directory / "libprotobuf.so").touch()
        with self.assertRaisesRegex(AssertionError, REMEDIES["protobuf"]):
            self.configure(HERE / "client", f"-DBESIDE={self.directory}/libprotobuf.so")

    def test_leaves_out_the_lab_without_program_options(self):
        self.configure(HERE / "clashing", f"-DTROUPE_SOURCE={ROOT}", NO_PROGRAM_OPTIONS)
        self.assertIn("libtroupe_client.a", self.commands("troupe_user"))
        self.assertNotIn("lab_user", run("ninja", "-C", self.build, "-t", "targets", "all"))


class OwnProtobuf(Project):
    """PROTOBUF_PREFIX is an installation of a current protobuf."""

    def test_client_builds_against_it_and_runs(self):
        prefix = os.environ.get("PROTOBUF_PREFIX") or self.skipTest("PROTOBUF_PREFIX is not set")
        self.configure(HERE / "client", f"-DTROUPE_SOURCE={ROOT}", "-DTROUPE_CLIENT_ONLY=ON",
                       f"-DProtobuf_ROOT={prefix}", f"-DCMAKE_PREFIX_PATH={prefix}")
        run(CMAKE, "--build", self.build, "--parallel", os.environ.get("JOBS") or len(os.sched_getaffinity(0)))
        self.assertRegex(run("ldd", self.build / "client_only"), rf"libprotobuf\S* => {re.escape(prefix)}")
        with Server(str(BUILD / "bin/troupe"), self.directory / "store") as server:
            run(self.build / "client_only", server.address, "key", "value")
            self.assertIn("value", run(BUILD / "bin/troupectl", "--endpoints", server.address, "get", "key"))


class Fetched(Project):
    build_type = ""

    def test_builds_and_runs_from_a_git_url(self):
        # A repository of the working tree, which may have uncommitted changes or come from an archive.
        repository = self.directory / "repository"
        for name in ("actors", "apps", "deploy", "messages", "storage"):
            shutil.copytree(ROOT / name, repository / name)
        shutil.copy(ROOT / "CMakeLists.txt", repository)
        git = ["git", "-C", repository, "-c", "user.name=test", "-c", "user.email=test@localhost"]
        run(*git, "init", "--initial-branch=main")
        run(*git, "add", ".")
        run(*git, "commit", "--no-gpg-sign", "--message=snapshot")

        self.configure(HERE / "consumer", f"-DTROUPE_GIT_URL={repository.as_uri()}",
                       f"-DCMAKE_BUILD_TYPE={self.build_type}")
        run(CMAKE, "--build", self.build, "--parallel", os.environ.get("JOBS") or len(os.sched_getaffinity(0)))
        self.check_consumer()
        check_example(self, ROOT / "apps/examples/three_node_cluster.cpp", self.build / "three_node_cluster")
        self.check_lab_example(self.build / "bully_election")


class FetchedOptimized(Fetched):
    build_type = "Release"


if __name__ == "__main__":
    ROOT, BUILD = (pathlib.Path(sys.argv.pop(1)).resolve() for _ in range(2))
    CMAKE, COMPILER = (sys.argv.pop(1) for _ in range(2))
    unittest.main()
