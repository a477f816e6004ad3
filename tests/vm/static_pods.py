#!/usr/bin/python3
"""Converts the rendered chart on standard input to static pods, which a kubelet runs without a control plane.

Usage: static_pods.py DIRECTORY

The containers keep their commands, probes, limits and security settings. Directories under /srv replace the secrets and ConfigMaps,
an emptyDir replaces the volume claim, and /srv/hosts replaces the cluster's DNS.
"""
import copy
import json
import sys
from pathlib import Path
from typing import Any

import yaml


def static_pod(template: dict[str, Any], name: str) -> dict[str, Any]:
    spec = copy.deepcopy(template["spec"])
    replaced = [volume["name"] for volume in spec["volumes"]] + ["hosts"]
    spec["volumes"] = [{"name": volume, "hostPath": {"path": f"/srv/{volume}"}} for volume in replaced]
    spec["volumes"].append({"name": "data", "emptyDir": {}})
    for container in spec["initContainers"] + spec["containers"]:
        container["volumeMounts"].append({"name": "hosts", "mountPath": "/etc/hosts"})
        # The kubelet appends the machine's name to the name of a static pod.
        container["env"] = [{"name": "POD", "value": name} if entry["name"] == "POD" else entry for entry in container["env"]]
    return {"apiVersion": "v1", "kind": "Pod", "metadata": template["metadata"] | {"name": name}, "spec": spec}


def main(directory: Path) -> None:
    (nodes,) = (document for document in yaml.safe_load_all(sys.stdin) if document and document["kind"] == "StatefulSet")
    directory.mkdir()
    for ordinal in range(nodes["spec"]["replicas"]):
        name = f"{nodes['metadata']['name']}-{ordinal}"
        (directory / f"{name}.json").write_text(json.dumps(static_pod(nodes["spec"]["template"], name)))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
