"""The life of a pod, as a kubelet manages it: network, volumes, init containers, probes, restarts and graceful termination.

A pod may have any number of init containers, but only one main container.
"""
import os
import signal
import subprocess
import threading
import time
from pathlib import Path

import api
from container import Container, Unavailable

RESTART_SECONDS = 2
EXIT_SECONDS = 20


class Pod:
    def __init__(self, manifest, number, gateway):
        about = manifest["metadata"]
        self.name, self.namespace, self.uid, self.spec = about["name"], about["namespace"], about["uid"], manifest["spec"]
        self.path = f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"
        self.directory = Path("pods", self.uid).resolve()
        # Every pod gets a new address, even if it has the name of an earlier pod.
        self.link, self.address = f"pod{number}", f"10.244.{1 + number // 250}.{1 + number % 250}"
        self.resolver = f"nameserver {gateway}\nsearch {self.namespace}.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n"
        self.init = [Container(self, spec) for spec in self.spec.get("initContainers", [])]
        (self.main,) = [Container(self, spec) for spec in self.spec["containers"]]
        self.deleted = threading.Event()
        self.initialized = False
        self.disks = set()
        self.conditions = {}
        self.reported = None

    def project(self, directory, volume):
        """Brings the files of a volume up to date with its secrets and ConfigMaps."""
        files = {}
        for source in volume.get("projected", {}).get("sources", [volume]):
            if not source.keys() & {"secret", "configMap"}:
                continue  # No pod here uses its service account.
            kind, resource = ("secret", "secrets") if "secret" in source else ("configMap", "configmaps")
            reference = source[kind]
            keys = api.contents(self.namespace, resource, reference.get("secretName") or reference["name"])
            if keys is None and not reference.get("optional"):
                raise Unavailable(reference)
            paths = {item["key"]: item["path"] for item in reference.get("items", [])} or {key: key for key in keys or {}}
            files.update({path: keys[key] for key, path in paths.items()})
        for file in directory.iterdir():
            if file.name not in files:
                file.unlink()
        for name, data in files.items():
            if not (directory / name).exists() or (directory / name).read_bytes() != data:
                (directory / ".new").write_bytes(data)
                (directory / ".new").rename(directory / name)

    def volume(self, name):
        """Prepares a volume, and returns its directory and its mount mode."""
        volume = next(volume for volume in self.spec["volumes"] if volume["name"] == name)
        directory = self.directory / "volumes" / name
        directory.mkdir(parents=True, exist_ok=True)
        if "persistentVolumeClaim" in volume:
            claim = api.request("GET", f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}")
            directory = claim and Path("volumes", claim["spec"]["volumeName"]).resolve()
            if not directory or not directory.exists():
                raise Unavailable(volume)
            self.disks.add(directory)
        elif "emptyDir" not in volume:
            self.project(directory, volume)
            return directory, "ro"
        os.chown(directory, 0, self.spec["securityContext"]["fsGroup"])
        directory.chmod(0o2775)
        return directory, "rw"

    def report(self, phase):
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        ready = self.main.ready
        for kind, value in (("PodScheduled", True), ("Initialized", self.initialized), ("ContainersReady", ready), ("Ready", ready)):
            if self.conditions.get(kind, {}).get("status") != str(value):
                self.conditions[kind] = {"type": kind, "status": str(value), "lastTransitionTime": now}
        status = {"phase": phase, "podIP": self.address, "podIPs": [{"ip": self.address}], "conditions": list(self.conditions.values()),
                  "initContainerStatuses": [container.status() for container in self.init], "containerStatuses": [self.main.status()]}
        if status != self.reported:
            api.request("PATCH", self.path + "/status", {"metadata": {"uid": self.uid}, "status": status})
            self.reported = status

    def supervise(self, container, phase):
        """Probes the container and updates its volumes, until the container exits or the pod is deleted."""
        probes = {kind: container.spec.get(kind + "Probe") for kind in ("startup", "readiness", "liveness")}
        failures, due = dict.fromkeys(probes, 0), dict.fromkeys([*probes, "volumes"], 0)
        successes = dict.fromkeys(probes, 0)
        container.started = not probes["startup"]
        while container.is_running() and not self.deleted.wait(0.2):
            for kind in ("readiness", "liveness") if container.started else ("startup",):
                if not probes[kind] or time.monotonic() < due[kind]:
                    continue
                due[kind] = time.monotonic() + probes[kind]["periodSeconds"]
                failures[kind] = 0 if container.passes(probes[kind]) else failures[kind] + 1
                successes[kind] = 0 if failures[kind] else successes[kind] + 1
                if successes[kind] >= probes[kind].get("successThreshold", 1):
                    container.started = True
                    container.ready |= kind == "readiness"
                elif failures[kind] >= probes[kind]["failureThreshold"]:
                    container.ready = False
                    if kind != "readiness":
                        print(f"violation: {self.name} failed its {kind} probe", flush=True)
                        self.stop(container)
            if time.monotonic() >= due["volumes"]:
                due["volumes"] = time.monotonic() + 5
                try:
                    for mount in container.spec.get("volumeMounts", []):
                        self.volume(mount["name"])
                except Unavailable:
                    pass  # A running container keeps the old files.
            if not all(disk.exists() for disk in self.disks):  # A test has taken the volume away, as if its machine had failed.
                container.send(signal.SIGKILL)
            self.report(phase)
        container.ready = False
        self.report(phase)

    def stop(self, container):
        deadline = time.monotonic() + self.spec["terminationGracePeriodSeconds"]
        hook = container.spec.get("lifecycle", {}).get("preStop")
        # The hook may fail in a container that is still starting, or that is exiting by itself.
        if hook and not container.passes(hook) and container.started and not container.exits_within(EXIT_SECONDS):
            print(f"violation: the preStop hook of {self.name} failed", flush=True)
        container.send(signal.SIGTERM)
        if not container.exits_within(deadline - time.monotonic()):
            print(f"violation: {self.name} did not stop within its grace period", flush=True)
            container.send(signal.SIGKILL)
            container.process.wait()

    def run_container(self, container, phase):
        """Runs and restarts a container as the restart policy requires. Returns whether it has finished successfully."""
        policy = self.spec["restartPolicy"]
        while not self.deleted.is_set():
            try:
                container.start()
            except Unavailable:
                self.report(phase)
            else:
                self.supervise(container, phase)
                if container.is_running():
                    self.stop(container)
                succeeded = container.process.returncode == 0
                if policy == "Never" or (succeeded and (policy == "OnFailure" or container is not self.main)):
                    return succeeded
            self.deleted.wait(RESTART_SECONDS)
        return False

    def run(self):
        self.directory.mkdir(parents=True)
        inside = f"-n {self.link}"
        for command in (f"netns add {self.link}", f"link add {self.link} master pods up type veth peer name eth0 netns {self.link}",
                        f"{inside} address add {self.address}/16 dev eth0", f"{inside} link set eth0 up", f"{inside} link set lo up"):
            subprocess.run(["ip", *command.split()], check=True)
        self.initialized = all(self.run_container(container, "Pending") for container in self.init)
        self.report("Succeeded" if self.initialized and self.run_container(self.main, "Running") else "Failed")
        subprocess.run(["ip", "link", "delete", self.link], check=True)
        self.deleted.wait()
        api.request("DELETE", self.path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})
