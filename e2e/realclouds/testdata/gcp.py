"""Stores and returns resources by Google's REST conventions, and logs each request. Usage: gcp.py PORT LOG

It validates nothing: the test checks the log against Google's discovery documents.
"""

import itertools
import json
import re
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import unquote

BASE = "https://www.googleapis.com/compute/v1/"
DONE = {"name": "op", "status": "DONE", "kind": "compute#operation"}
resources, members, policies, ids = {}, {}, {}, itertools.count(1)
log = open(sys.argv[2], "a", buffering=1)


def url(reference):
    return BASE + reference if reference.startswith("projects/") else reference


def get(path):
    if "/operations/" in path:
        return DONE
    if "/images/" in path:
        return {"name": "debian-12-bookworm-v1", "selfLink": BASE + "projects/debian-cloud/global/images/debian-12-bookworm-v1"}
    if re.search(r"(zones|regions|machineTypes|diskTypes|projects)/[^/]+$", path):
        return {"name": path.rpartition("/")[2], "selfLink": BASE + path}
    return resources[path]


def boot(zone, instance):
    instance["status"] = "RUNNING"
    instance.setdefault("tags", {})
    instance["scheduling"].pop("nodeAffinities", None)  # the provider sends [null], and cannot read that back
    for disk in instance["disks"]:
        if params := disk.pop("initializeParams", None):
            disk["source"] = f"{zone}/disks/{instance['name']}"
            resources[disk["source"]] = dict(
                params, name=instance["name"], sizeGb=params["diskSizeGb"], type=params["diskType"], sourceImage=url(params["sourceImage"])
            )
        disk.update(type="PERSISTENT", mode="READ_WRITE", source=url(disk["source"]))
    for interface in instance["networkInterfaces"]:
        interface["subnetwork"] = url(interface["subnetwork"])


def insert(parent, kind, body):
    path = f"{parent}/{kind}/{body['name']}"
    body.update(selfLink=BASE + path, id=str(next(ids)), labelFingerprint="AA==")
    body.update({field: url(body[field]) for field in ("network", "subnetwork", "region", "backendService") if field in body})
    if "/zones/" in path:
        body["zone"] = BASE + parent
    if kind == "addresses":
        body["address"] = "127.0.9." + body["id"]
    if kind == "instances":
        boot(parent, body)
    resources[path] = body


def post(path, body):
    parent, verb = re.fullmatch(r"(.*)[/:](.*)", path).groups()
    match verb:
        case "getIamPolicy" | "setIamPolicy":
            policies[parent] = body.get("policy", policies.get(parent, {"etag": "AA=="}))
            return policies[parent]
        case "serviceAccounts":
            email = body["accountId"] + "@my-project.iam.gserviceaccount.com"
            account = dict(body["serviceAccount"], name=f"{path}/{email}", email=email, projectId="my-project", uniqueId="1")
            return resources.setdefault(account["name"], account)
        case "roles":
            role = dict(body["role"], name=f"{path}/{body['roleId']}")
            return resources.setdefault(role["name"], role)
        case "listInstances":
            return {"items": [i for i in members.get(parent, []) if i["instance"].removeprefix(BASE) in resources]}
        case "addInstances":
            members.setdefault(parent, []).extend(body["instances"])
        case "removeInstances":
            members[parent] = [i for i in members[parent] if i not in body["instances"]]
        case "setLabels" | "resize":
            resources[parent].update(body)
        case "start" | "stop":
            resources[parent]["status"] = "RUNNING" if verb == "start" else "TERMINATED"
        case _:
            insert(parent, verb, body)
    return DONE


def answer(method, path, body):
    if path == "/inventory":
        instances = [{"ID": r["id"], "State": r["status"], "Tags": dict(r["labels"], Name=r["name"])} for r in resources.values() if "disks" in r]
        return {"Instances": instances, "Resources": sorted(resources)}
    if "projects/" not in path:
        raise KeyError(path)
    path = path[path.find("projects/") :]
    print(json.dumps({"Method": method, "Path": path, "Body": body}), file=log)
    if method == "GET":
        return get(path)
    if method == "POST":
        return post(path, body)
    if method == "DELETE":
        del resources[path]
        resources.pop(path.replace("/instances/", "/disks/"), None)  # the boot disk
    else:
        resources[path].update(body)
    return DONE


class Handler(BaseHTTPRequestHandler):
    def serve(self):
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}") or {}
        try:
            status, out = 200, answer(self.command, unquote(self.path.partition("?")[0]), body)
        except KeyError as missing:
            message = f"The resource {missing} was not found"
            status, out = 404, {"error": {"code": 404, "message": message, "errors": [{"reason": "notFound", "message": message}]}}
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(out).encode())

    do_GET = do_POST = do_PATCH = do_PUT = do_DELETE = serve


HTTPServer.request_queue_size = 128
HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
