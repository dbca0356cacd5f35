"""A Kubernetes node on a test host: containerd, a kubelet, kubeadm, kube-proxy, CoreDNS and local volumes.

    kubernetes_node.require()
    with Testbed() as testbed:
        node = KubernetesNode(testbed, "cp1").boot().init()
        node.load_image("troupe.tar")
        node.kubectl("apply", "-f", "-", input=manifest)

KUBEADM names kubeadm, with the other Kubernetes programs beside it, and COREDNS names CoreDNS. The default is PATH,
where kubectl may be too. Nothing can be pulled. Pods run on the first node only, and network policies are not enforced.
"""

import json
import os
import pathlib
import re
import shutil
import subprocess

import chroot
import host_cgroups
import program_image
import systemd_host
import yaml
from deadlines import PATIENCE_SECONDS
from systemd_host import SystemdHost, wait_until

PACKAGES = ("containerd", "runc", "containernetworking-plugins", "iptables", "conntrack")
NODE_PROGRAMS = ("kubeadm", "kubelet", "kubectl", "kube-proxy")
CONTROL_PLANE = ("kube-apiserver", "kube-controller-manager", "kube-scheduler")
ETCD = os.environ.get("ETCD_BIN", "/usr/bin/etcd")
TOOLS_IMAGE = "tools:1"
TOOLS = ("bash", "sh", "sleep", "cat", "ls", "rm", "curl")
SERVICES = "10.96.0.0/16"
TOKEN = "abcdef.0123456789abcdef"
KUBEADM_API = "kubeadm.k8s.io/v1beta4"
SHARED_FILES = ("ca.crt", "ca.key", "sa.key", "sa.pub", "front-proxy-ca.crt", "front-proxy-ca.key", "etcd/ca.crt",
                "etcd/ca.key")

# Without CAP_SYS_RESOURCE, a process cannot lower its OOM score.
CONTAINERD = """version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
disable_apparmor = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true
cni.bin_dir = "/usr/lib/cni"
"""
COREFILE = """. {
  kubernetes cluster.local in-addr.arpa {
    kubeconfig /etc/kubernetes/admin.conf
  }
}
"""
# etcd 3.4 has neither /livez nor /readyz.
OLD_ETCD_PATCH = {"spec": {"containers": [{"name": "etcd", **{
    f"{kind}Probe": {"httpGet": {"path": "/health"}} for kind in ("startup", "liveness", "readiness")}}]}}


def _find(name):
    path = os.environ.get(name.upper()) or shutil.which(name)
    return path and pathlib.Path(path).resolve()


def program(name):
    beside = _find("kubeadm").with_name(name)
    if name == "coredns" or (name == "kubectl" and not beside.exists()):
        return _find(name) or beside
    return beside


def require(*programs):
    """Ends the test as skipped unless this machine can run nodes, and has the programs."""
    systemd_host.require(*programs)
    if not (_find("kubeadm") and _find("coredns") and os.path.exists(ETCD)):
        systemd_host.skip("needs etcd, and kubeadm and coredns in PATH, or in KUBEADM and COREDNS")
    if missing := [name for name in NODE_PROGRAMS + CONTROL_PLANE if not program(name).exists()]:
        systemd_host.skip(f"needs {', '.join(missing)} beside {program('kubeadm')}")
    # With cgroup v2, the controllers would have to be enabled in a cgroup that the test does not own.
    if "memory" not in host_cgroups.own():
        systemd_host.skip("needs the cgroup controllers in v1 hierarchies")


def _arguments(**values):
    return [{"name": name.replace("_", "-"), "value": value} for name, value in values.items()]


def _merged(defaults, settings):
    if not (isinstance(defaults, dict) and isinstance(settings, dict)):
        return settings
    return defaults | {name: _merged(defaults.get(name), value) for name, value in settings.items()}


def _full_name(image):
    return image if "/" in image else f"docker.io/library/{image}"


class KubernetesNode(SystemdHost):
    """A control plane node. `packages` are more Debian packages. `mounts` is as for SystemdHost."""

    def __init__(self, testbed, name, mounts=None, packages=()):
        programs = {f"/usr/local/bin/{each}": program(each) for each in (*NODE_PROGRAMS, "coredns")}
        super().__init__(testbed, name, testbed.tree(*PACKAGES, *packages), programs | (mounts or {}), cgroup_v1=True)
        self.version = chroot.run(program("kubeadm"), "version", "-o", "short").strip()
        self._installed = False
        self._volumes = 0

    def boot(self, wait=True):
        super().boot(wait)
        self.run("ip", "route", "add", SERVICES, "dev", "eth0")
        self.shell("echo 1 > /proc/sys/net/ipv4/ip_forward")
        if not self._installed:
            self._install()
            self._installed = True
        return self

    def _install(self):
        self.write("/etc/containerd/config.toml", CONTAINERD)
        self.write("/etc/systemd/system/containerd.service.d/no-modprobe.conf", "[Service]\nExecStartPre=\n")
        self.write("/etc/cni/net.d/10-pods.conflist", json.dumps({"cniVersion": "0.4.0", "name": "pods", "plugins": [{
            "type": "bridge", "bridge": "cni0", "isDefaultGateway": True, "hairpinMode": True,
            "ipam": {"type": "host-local", "subnet": f"10.244.{self.number}.0/24"}}]}))
        self.write("/etc/coredns/Corefile", COREFILE)
        self._write_unit("coredns", "-conf /etc/coredns/Corefile")
        self._write_unit("kube-proxy", "--kubeconfig=/etc/kubernetes/admin.conf --conntrack-max-per-core=0 "
                                       "--oom-score-adj=0")
        self._write_unit("kubelet", "--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf "
                                    "--kubeconfig=/etc/kubernetes/kubelet.conf --config=/var/lib/kubelet/config.yaml "
                                    f"--node-ip={self.address} --housekeeping-interval=1m $KUBELET_KUBEADM_ARGS",
                         "EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env")
        self.shell("systemctl daemon-reload; systemctl restart containerd; systemctl enable kubelet")
        self.load_programs("localhost/pause:1", shutil.which("sleep"), entrypoint=["sleep", "infinity"])
        self.load_programs(TOOLS_IMAGE, *map(shutil.which, TOOLS))
        for name in CONTROL_PLANE:
            self.load_programs(f"localhost/{name}:{self.version}", program(name))

    def _write_unit(self, name, arguments, setting=""):
        self.write(f"/etc/systemd/system/{name}.service",
                   f"[Unit]\nAfter=containerd.service\nStartLimitIntervalSec=0\n"
                   f"[Service]\nExecStart=/usr/local/bin/{name} {arguments}\nRestart=always\nRestartSec=5\n{setting}\n"
                   f"[Install]\nWantedBy=multi-user.target\n")

    def load_image(self, archive):
        """Loads a file of this machine in the format of `docker save`."""
        with open(archive, "rb") as file:
            chroot.run(*self.command("ctr", "-n", "k8s.io", "images", "import", "-"), stdin=file)

    def load_programs(self, tag, *programs, entrypoint=(), user="", **named):
        """Loads an image with programs of this machine in /usr/local/bin. `named` gives programs other names."""
        archive = self.testbed.directory / f"{self.name}-image.tar"
        files = {pathlib.Path(each).name: each for each in programs} | named
        program_image.write(archive, tag, files, entrypoint, user)
        self.load_image(archive)
        archive.unlink()

    def install_program(self, name, source):
        """Makes a program of this machine a command of the node. It brings its own libraries."""
        libraries = program_image.libraries(source)
        for file in (source, *libraries):
            self.copy_in(file, f"/opt/{name}/{os.path.basename(file)}")
        loader = next((f"/opt/{name}/{os.path.basename(file)} --library-path /opt/{name}"
                       for file in libraries if "/ld-linux" in file), "")
        script = f'#!/bin/sh\nexec {loader} /opt/{name}/{os.path.basename(source)} "$@"\n'
        self.write(f"/usr/local/bin/{name}", script, 0o755)

    def tag_image(self, image, tag):
        self.run("ctr", "-n", "k8s.io", "images", "tag", "--force", _full_name(image), _full_name(tag))

    def _node_settings(self):
        return {
            "nodeRegistration": {"imagePullPolicy": "Never", "ignorePreflightErrors": ["SystemVerification", "NumCPU"]},
            "timeouts": dict.fromkeys(("controlPlaneComponentHealthCheck", "kubeletHealthCheck", "kubernetesAPICall",
                                       "etcdAPICall"), "10m")}

    def configure(self, defaults, settings=()):
        """Writes kubeadm.yaml. Each document in `settings` is merged into `defaults[its kind]`."""
        documents = {kind: {"apiVersion": KUBEADM_API, "kind": kind, **fields} for kind, fields in defaults.items()}
        for document in settings:
            documents[document["kind"]] = _merged(documents[document["kind"]], document)
        self.write("/kubeadm.yaml", yaml.safe_dump_all(documents.values()))

    def _use_etcd(self):
        """Loads etcd's image. Returns its settings for InitConfiguration and JoinConfiguration, and its version."""
        version = re.search(r"Version: (\S+)", chroot.run(ETCD, "--version"))[1]
        self.load_programs(f"localhost/etcd:{version}", etcd=ETCD)
        if not version.startswith("3.4."):
            return {}, version
        self.write("/etc/old-etcd/etcd.json", json.dumps(OLD_ETCD_PATCH))
        return {"patches": {"directory": "/etc/old-etcd"}}, version

    def init(self, *settings, command="kubeadm init --config kubeadm.yaml"):
        """Founds a cluster, and waits until it can run pods. `settings` are documents for kubeadm; see `configure`.

        The store is ETCD_BIN, unless the InitConfiguration in `settings` has patches.
        """
        patched = any("patches" in document for document in settings)
        etcd_settings, etcd_version = ({}, "") if patched else self._use_etcd()
        # With leader election, the controllers would restart whenever the machine stalls for 10 s.
        election = _arguments(leader_elect="false")
        node = self._node_settings()
        node["nodeRegistration"]["taints"] = []
        self.configure({
            "InitConfiguration": {
                **node, **etcd_settings, "localAPIEndpoint": {"advertiseAddress": self.address},
                "bootstrapTokens": [{"token": TOKEN}], "skipPhases": ["addon"]},
            "ClusterConfiguration": {
                "kubernetesVersion": self.version, "imageRepository": "localhost", "encryptionAlgorithm": "ECDSA-P256",
                "controlPlaneEndpoint": f"{self.address}:6443", "networking": {"serviceSubnet": SERVICES},
                "etcd": {"local": {"imageTag": etcd_version}}, "dns": {"disabled": True}, "proxy": {"disabled": True},
                "scheduler": {"extraArgs": election},
                "controllerManager": {"extraArgs": election + _arguments(node_monitor_grace_period="30m")}},
            "KubeletConfiguration": {
                "apiVersion": "kubelet.config.k8s.io/v1beta1", "cgroupDriver": "cgroupfs", "failSwapOn": False,
                "clusterDNS": [self.address], "resolvConf": "", "imageGCHighThresholdPercent": 100,
                "evictionHard": dict.fromkeys(("memory.available", "nodefs.available", "imagefs.available"), "0%"),
                "localStorageCapacityIsolation": False, "runtimeRequestTimeout": "10m"},
        }, settings)
        self._run_kubeadm(command)
        self.shell("systemctl enable kube-proxy coredns; systemctl restart kube-proxy coredns")
        wait_until(lambda: self.kubectl("get", "serviceaccount", "default"), "the controller manager")
        wait_until(lambda: self.run("curl", "-sSk", "--max-time", "10", "https://kubernetes.default.svc.cluster.local"),
                   "CoreDNS and kube-proxy")
        return self

    def join(self, first, *settings, command="kubeadm join --config kubeadm.yaml"):
        """Joins the control plane that the node `first` founded."""
        for path in (f"/etc/kubernetes/pki/{name}" for name in SHARED_FILES):
            self.write(path, first.run("cat", path), 0o600)
        patched = any("patches" in document for document in settings)
        discovery = {"apiServerEndpoint": f"{first.address}:6443", "token": TOKEN, "unsafeSkipCAVerification": True}
        self.configure({"JoinConfiguration": {
            **self._node_settings(), **({} if patched else self._use_etcd()[0]),
            "discovery": {"bootstrapToken": discovery},
            "controlPlane": {"localAPIEndpoint": {"advertiseAddress": self.address}}}}, settings)
        self._run_kubeadm(command)
        return self

    def upgrade(self, *settings, command):
        """Runs a `kubeadm upgrade` to the same version of Kubernetes."""
        # CreateJob needs a pause image whose program can exit, and CoreDNS is no pod here.
        ignored = ["CreateJob", "CoreDNSUnsupportedPlugins", "CoreDNSMigration", "SystemVerification"]
        common = {"imagePullPolicy": "Never", "ignorePreflightErrors": ignored, "skipPhases": ["addon"]}
        self.configure({"UpgradeConfiguration": {"apply": {**common, "kubernetesVersion": self.version},
                                                 "node": common}}, settings)
        self._run_kubeadm(command)

    def _run_kubeadm(self, command):
        try:
            self.shell(command, timeout=30 * PATIENCE_SECONDS)
            self.run("install", "-D", "--mode=600", "/etc/kubernetes/admin.conf", "/root/.kube/config")
            self.kubectl("wait", "--for=condition=Ready", f"node/{self.name}", "--timeout=5m")
        except (AssertionError, subprocess.TimeoutExpired) as error:
            raise AssertionError(f"{error}\n{self.diagnostics()}") from None

    def kubectl(self, *arguments, **options):
        return self.run("kubectl", *arguments, **options)

    def get(self, *arguments):
        return json.loads(self.kubectl("get", "-o", "json", *arguments))

    def add_volumes(self, count):
        """Adds empty volumes to the default StorageClass. A released volume is not used again."""
        names = [f"volume-{self._volumes + index}" for index in range(count)]
        self._volumes += count
        self.run("mkdir", "-p", *(f"/var/lib/volumes/{name}" for name in names))
        here = {"key": "kubernetes.io/hostname", "operator": "In", "values": [self.name]}
        storage_class = {
            "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
            "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
            "volumeBindingMode": "WaitForFirstConsumer", "allowVolumeExpansion": True}
        volumes = [{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": {
            "storageClassName": "local", "capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"],
            "local": {"path": f"/var/lib/volumes/{name}"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}}}} for name in names]
        self.kubectl("apply", "-f", "-", input="\n".join(map(json.dumps, [storage_class, *volumes])))

    def container_pid(self, pod, container, namespace="default"):
        """The process id, on the node, of a running container, or None. Does not need the API server."""
        labels = {"pod.namespace": namespace, "pod.name": pod, "container.name": container}
        selector = ",".join(f'labels."io.kubernetes.{name}"=={value}' for name, value in labels.items())
        ids = self.run("ctr", "-n", "k8s.io", "containers", "list", "--quiet", selector).split()
        tasks = (line.split() for line in self.run("ctr", "-n", "k8s.io", "tasks", "list").splitlines())
        return next((int(pid) for task, pid, status in tasks if task in ids and status == "RUNNING"), None)

    def kill_container(self, pod, container, namespace="default"):
        pid = self.container_pid(pod, container, namespace)
        assert pid, f"the container {container} of {namespace}/{pod} is not running"
        self.run("kill", "-KILL", pid)

    def diagnostics(self):
        """The pods, the last events, and the last lines of the kubelet and of each container."""
        return self.attempt("bash", "-c", """exec 2>&1
            export KUBECONFIG=/etc/kubernetes/admin.conf
            kubectl --request-timeout=10s get pods -A -o wide
            kubectl --request-timeout=10s get events -A --sort-by=.lastTimestamp | tail -n 30
            journalctl --no-pager --unit=kubelet --lines=30 | cut -c -400
            tail -n 10 /var/log/pods/*/*/*.log | cut -c -400""").stdout
