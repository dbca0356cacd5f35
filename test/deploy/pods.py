"""Turns pod specifications into containers and runs their probes, by the kubelet's rules."""

import os
import re
import shutil
import subprocess

import yaml
from containers import DEPLOY, Spec, http_ok


def render(kubectl, overlay):
    """The objects of deploy/kubernetes/OVERLAY, by (kind, name)."""
    text = subprocess.check_output([kubectl, "kustomize", DEPLOY / "kubernetes" / overlay])
    return {(each["kind"], each["metadata"]["name"]): each for each in yaml.safe_load_all(text)}


def volume_shell(claim):
    return yaml.safe_load((DEPLOY / "kubernetes/volume-shell.yaml").read_text().replace("CLAIM", claim))


def expand(text, env):
    """Replaces $(NAME) if NAME is defined, and $$ with $."""
    return re.sub(r"\$\$|\$\(([^)]*)\)", lambda match: env.get(match[1], match[0]) if match[1] else "$", text)


def selects(selector, template):
    return selector.items() <= template["metadata"]["labels"].items()


def probe(container, name, address):
    """Sends the HTTP request of the probe `name` in a container's specification."""
    request = container[name]["httpGet"]
    ports = {each["name"]: each["containerPort"] for each in container.get("ports", [])}
    port = ports.get(request["port"], request["port"])
    return http_ok(f"http://{request.get('host', address)}:{port}{request['path']}")


class Kubelet:
    """The volumes, secrets and config maps of one Kubernetes namespace, below `directory`."""

    def __init__(self, directory, namespace):
        self.directory, self.namespace = directory, namespace
        self.secrets = {}  # name: directory
        self.config_maps = {}  # name: {key: value}

    def claim(self, name):
        return self.directory / "claims" / name

    def spec(self, pod, name, claim_templates=()):
        (container,) = pod["containers"]
        security = pod.get("securityContext", {}) | container.get("securityContext", {})
        group = security.get("fsGroup")
        env = {}
        for variable in container.get("env", []):
            if (value := self._value(variable, env, name)) is not None:
                env[variable["name"]] = value
        volumes = {each["name"]: each for each in pod.get("volumes", [])}
        for template in claim_templates:
            volume = template["metadata"]["name"]
            volumes[volume] = {"persistentVolumeClaim": {"claimName": f"{volume}-{name}"}}
        return Spec(
            command=[expand(each, env) for each in container["command"] + container.get("args", [])],
            env=env,
            mounts=[(self._source(volumes[each["name"]], group), each["mountPath"], each.get("readOnly", False))
                    for each in container["volumeMounts"]],
            user=f"{security['runAsUser']}:{security['runAsGroup']}" if "runAsUser" in security else None,
            groups=(group,) if group else (),
            directory=container.get("workingDir"),
            resolver=f"search {self.namespace}.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5")

    def _value(self, variable, env, name):
        if "value" in variable:
            return expand(variable["value"], env)
        if field := variable["valueFrom"].get("fieldRef"):
            return {"metadata.name": name, "metadata.namespace": self.namespace}[field["fieldPath"]]
        reference = variable["valueFrom"]["configMapKeyRef"]
        assert reference["optional"]
        return self.config_maps.get(reference["name"], {}).get(reference["key"])

    def _source(self, volume, group):
        if "hostPath" in volume:
            path = self.directory / volume["hostPath"]["path"].lstrip("/")
            path.mkdir(parents=True, exist_ok=True)
        elif "secret" in volume:
            path = self.directory / "secrets" / volume["secret"]["secretName"]
            if not path.exists():
                shutil.copytree(self.secrets[path.name], path)
                path.chmod(0o755)
                for file in path.iterdir():
                    os.chown(file, 0, group)
                    file.chmod(volume["secret"]["defaultMode"])
        else:
            # The root of a new ext4 file system, after fsGroup was applied.
            path = self.claim(volume["persistentVolumeClaim"]["claimName"])
            for directory in (path, path / "lost+found"):
                directory.mkdir(parents=True, exist_ok=True)
                os.chown(directory, 0, group)
                directory.chmod(0o2775)
        return path
