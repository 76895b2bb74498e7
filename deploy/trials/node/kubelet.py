"""Stands in for the kubelets, the provisioner of local volumes and DNS of a Kubernetes cluster; see the script `run`.

Each pod of the namespace ticketd runs with its own arguments, variables, volumes, user and probes, in
a network namespace and a root directory of its own. Resource limits and the probes' timing are ignored.
"""

import base64
import itertools
import json
import os
import re
import shlex
import shutil
import ssl
import subprocess
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Object = dict[str, Any]

WORK = Path(sys.argv[1])
API = "https://127.0.0.1:6443/api/v1/namespaces/ticketd/"
API_TRUST = ssl.create_default_context(cafile=WORK / "certificates/apiserver.crt")
DOMAIN = "ticketd.svc.cluster.local"
HOSTS_BYTES = 8192
PAUSE_SECONDS = 0.5

# As in Kubernetes, a probe does not verify the certificate.
PROBE_TRUST = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
PROBE_TRUST.check_hostname = False
PROBE_TRUST.verify_mode = ssl.CERT_NONE


def call(method: str, path: str, body: Object | None = None) -> Object:
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    data = None if body is None else json.dumps(body).encode()
    url = urllib.parse.urljoin(API, path)
    request = urllib.request.Request(url, data, {"Authorization": "Bearer trial", "Content-Type": kind}, method=method)
    with urllib.request.urlopen(request, context=API_TRUST) as response:
        answer: Object = json.load(response)
    return answer


def run(*command: object) -> None:
    subprocess.run([str(word) for word in command], check=True)


def environment(container: Object, pod: Object) -> dict[str, str]:
    variables = {"PATH": "/usr/bin", "TICKETD_DATA_DIR": "/var/lib/ticketd"}  # the image's
    for source in container.get("envFrom", []):
        variables |= call("GET", "configmaps/" + source["configMapRef"]["name"])["data"]
    for variable in container.get("env", []):
        if source := variable.get("valueFrom", {}).get("configMapKeyRef"):
            variables[variable["name"]] = call("GET", "configmaps/" + source["name"])["data"][source["key"]]
        elif source := variable.get("valueFrom", {}).get("fieldRef"):
            part, field = source["fieldPath"].split(".")
            variables[variable["name"]] = pod[part][field]
        else:
            variables[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda match: variables.get(match[1], match[0]), variable["value"])
    return variables


def provision() -> None:
    """Gives each claim a volume that is tied to the node that the scheduler has chosen for its first pod."""
    existing = {volume["metadata"]["name"] for volume in call("GET", "/api/v1/persistentvolumes")["items"]}
    for claim in call("GET", "persistentvolumeclaims")["items"]:
        metadata = claim["metadata"]
        node = metadata.get("annotations", {}).get("volume.kubernetes.io/selected-node")
        if node is None or metadata["uid"] in existing:
            continue
        on_node = {"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}
        spec = {
            "claimRef": {field: metadata[field] for field in ("namespace", "name", "uid")},
            "storageClassName": claim["spec"]["storageClassName"],
            "accessModes": claim["spec"]["accessModes"],
            "capacity": claim["spec"]["resources"]["requests"],
            "local": {"path": str(WORK / "volumes" / metadata["uid"])},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [on_node]}]}},
        }
        call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": metadata["uid"]}, "spec": spec})


def write_secret(secret: Object, directory: Path, group: int) -> None:
    """Brings the files up to date. As in Kubernetes, each is a link through ..data, which is replaced at a change."""
    current = call("GET", "secrets/" + secret["secretName"])
    version = directory / f"..{current['metadata']['resourceVersion']}"
    if version.exists():
        return
    version.mkdir(parents=True)
    for name, content in current["data"].items():
        (version / name).write_bytes(base64.b64decode(content))
        (version / name).chmod(secret["defaultMode"])
        os.chown(version / name, 0, group)
    (directory / "..next").symlink_to(version.name)
    (directory / "..next").rename(directory / "..data")
    for name in current["data"].keys() - os.listdir(directory):
        (directory / name).symlink_to(f"..data/{name}")


def directory_of(volume: Object, pod: Object) -> Path:
    """Returns the directory of a claim, or one with the present files of a secret."""
    if secret := volume.get("secret"):
        directory = WORK / "volumes" / f"{pod['metadata']['uid']}-{volume['name']}"
        write_secret(secret, directory, pod["spec"]["securityContext"]["fsGroup"])
        return directory
    claim = call("GET", "persistentvolumeclaims/" + volume["persistentVolumeClaim"]["claimName"])["metadata"]
    if "deletionTimestamp" in claim:
        raise LookupError(f"{claim['name']} is being deleted")
    directory = WORK / "volumes" / str(claim["uid"])
    if not directory.exists():  # a file system of its own, which a trial can fill
        directory.mkdir(parents=True)
        run("mount", "-t", "tmpfs", "-o", "size=1g", "tmpfs", directory)
    return directory


class Sandbox:
    """A pod that has all that it refers to. The constructor raises an error while it has not."""

    # A pod never gets its predecessor's address, so the others have to find it again.
    numbers = itertools.cycle(range(2, 127))

    def __init__(self, pod: Object) -> None:
        self.pod = pod
        (self.container,) = pod["spec"]["containers"]
        variables = environment(self.container, pod)
        volumes = {volume["name"]: directory_of(volume, pod) for volume in pod["spec"].get("volumes", [])}
        self.name: str = pod["metadata"]["name"]
        number = next(self.numbers)
        self.link, self.address = f"pod{number}", f"192.0.2.{number}"
        self.home = WORK / "pods" / self.name
        self.home.mkdir(parents=True)
        self.connect()
        self.write_enter(variables, volumes)
        self.process = self.start()
        self.ready = False
        self.stopping = False

    def connect(self) -> None:
        run("ip", "netns", "add", self.link)
        run("ip", "link", "add", self.link, "up", "master", "pods", "type", "veth", "peer", "name", "eth0", "netns", self.link)
        for change in ("link set lo up", "link set eth0 up", f"address add {self.address}/25 dev eth0"):
            run("ip", "-netns", self.link, *change.split())

    def write_enter(self, variables: dict[str, str], volumes: dict[str, Path]) -> None:
        """Writes the script that runs a command in the pod. Its mounts end with the command."""
        security = self.pod["spec"]["securityContext"]
        root = self.home / "root"
        (root / "etc").mkdir(parents=True)
        os.link(WORK / "hosts", root / "etc/hosts")
        mounts = {"/usr/bin": WORK / "images" / self.container["image"], "/proc": Path("/proc")}
        for mount in self.container.get("volumeMounts", []):
            source = mounts[mount["mountPath"]] = volumes[mount["name"]] / mount.get("subPath", "")
            if not source.exists():
                source.mkdir(parents=True)
                source.chmod(0o2770)
                os.chown(source, 0, security["fsGroup"])
        for target in mounts:  # not in the script, where a late command would bring back the directory of a removed pod
            Path(f"{root}{target}").mkdir(parents=True)
        steps = [f"mount --bind {source} {root}{target}" for target, source in mounts.items()]
        user = f"{security['runAsUser']}:{security.get('runAsGroup', 0)}"
        settings = shlex.join(f"{name}={value}" for name, value in variables.items())
        steps.append(f'exec env -i {settings} {shutil.which("chroot")} --userspec={user} --groups={security["fsGroup"]} {root} "$@"')
        script = shlex.quote(" && ".join(steps))
        (self.home / "enter").write_text(f'#!/bin/sh\nexec ip netns exec {self.link} sh -c {script} sh "$@"\n')
        (self.home / "enter").chmod(0o755)

    def start(self) -> subprocess.Popen[bytes]:
        with (self.home / "log").open("ab") as log:
            return subprocess.Popen([self.home / "enter", "ticketd", *self.container["args"]], stdout=log, stderr=log)

    def passes(self, probe: str) -> bool:
        if probe not in self.container:
            return True
        get = self.container[probe]["httpGet"]
        port = next((p["containerPort"] for p in self.container["ports"] if p["name"] == get["port"]), get["port"])
        try:
            with urllib.request.urlopen(f"{get['scheme'].lower()}://{self.address}:{port}{get['path']}", timeout=5, context=PROBE_TRUST):
                return True
        except (OSError, ValueError):
            return False

    def report(self, pod: Object) -> None:
        """Restarts the container if it should run, and tells the API server of a change."""
        code = self.process.poll()
        self.ready = code is None and self.passes("livenessProbe") and self.passes("readinessProbe")
        phase = "Running"
        if code is not None and pod["spec"]["restartPolicy"] == "Always":
            self.process = self.start()
        elif code is not None:
            phase = "Succeeded" if code == 0 else "Failed"
        status = {"phase": phase, "conditions": [{"type": "Ready", "status": str(self.ready)}]}
        was_ready = any(c["type"] == "Ready" and c["status"] == "True" for c in pod["status"].get("conditions", []))
        if (phase, self.ready) != (pod["status"]["phase"], was_ready):
            print(self.name, phase, "ready" if self.ready else "not ready", flush=True)
            call("PATCH", f"pods/{self.name}/status", {"metadata": {"uid": pod["metadata"]["uid"]}, "status": status})

    def stop(self) -> bool:
        """Returns whether the container has ended."""
        if not self.stopping:
            self.stopping, self.ready = True, False
            self.process.terminate()
        return self.process.poll() is not None

    def remove(self) -> None:
        run("ip", "link", "delete", self.link)
        run("ip", "netns", "delete", self.link)
        shutil.rmtree(self.home)

    def names(self, services: list[Object]) -> Iterator[str]:
        """Yields the names that lead to this pod. A service with a port that the pod lacks leads nowhere."""
        ports = {port["containerPort"] for port in self.container.get("ports", [])}
        for service in services:
            name, spec = service["metadata"]["name"], service["spec"]
            selected = spec["selector"].items() <= self.pod["metadata"].get("labels", {}).items()
            if selected and all(p["targetPort"] in ports for p in spec["ports"]) and (self.ready or spec.get("publishNotReadyAddresses")):
                yield f"{name}.{DOMAIN}"
                if self.pod["spec"].get("subdomain") == name:
                    yield f"{self.pod['spec']['hostname']}.{name}.{DOMAIN}"


def tend(pod: Object, sandboxes: dict[str, Sandbox]) -> None:
    name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
    if "deletionTimestamp" in pod["metadata"]:
        if uid not in sandboxes or sandboxes[uid].stop():
            call("DELETE", f"pods/{name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})
    elif uid in sandboxes:
        sandboxes[uid].report(pod)
        for volume in pod["spec"].get("volumes", []):
            if "secret" in volume:
                directory_of(volume, pod)
    elif "nodeName" in pod["spec"] and not (WORK / "pods" / name).exists():
        sandboxes[uid] = Sandbox(pod)


def publish(sandboxes: dict[str, Sandbox]) -> None:
    """Rewrites the hosts file in place, since all pods share it, and at one length, so that it is never empty."""
    services = call("GET", "services")["items"]
    lines = [f"{sandbox.address} {name}\n" for sandbox in sandboxes.values() for name in sandbox.names(services)]
    with (WORK / "hosts").open("r+b", buffering=0) as hosts:
        hosts.write("".join(["127.0.0.1 localhost\n", *lines]).ljust(HOSTS_BYTES, "\n").encode())


def main() -> None:
    sandboxes: dict[str, Sandbox] = {}
    while True:
        provision()
        pods = call("GET", "pods")["items"]
        for uid in sandboxes.keys() - {pod["metadata"]["uid"] for pod in pods}:
            if sandboxes[uid].stop():
                sandboxes.pop(uid).remove()
        for pod in pods:
            try:
                tend(pod, sandboxes)
            except urllib.error.HTTPError as error:  # the pod has changed, or what it needs has yet to come
                print(pod["metadata"]["name"], "waits:", json.load(error)["message"], flush=True)
            except LookupError as error:
                print(pod["metadata"]["name"], "waits:", repr(error), flush=True)
        if not (WORK / "stale-names").exists():  # a trial makes this file to stand for a DNS cache
            publish(sandboxes)
        time.sleep(PAUSE_SECONDS)


main()
