"""Stores and returns resources by Google's REST conventions, and logs each request. Usage: gcp.py PORT LOG

It validates only the maintenance policy of GPU machines: the test checks the log against Google's discovery documents.
"""

import ipaddress
import itertools
import json
import re
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, unquote

BASE = "https://www.googleapis.com/compute/v1/"
REGION = "projects/my-project/regions/europe-west3"
resources, members, policies, ids = {}, {}, {}, itertools.count(1)
restrictions = {}
log = open(sys.argv[2], "a", buffering=1)


def relative(reference):
    return reference[max(reference.find("projects/"), 0) :]


def url(reference):
    return BASE + relative(reference) if "projects/" in reference else reference


def done(path):
    """Returns a completed operation in the scope of a resource."""
    if "/workloadIdentityPools" in path:
        return {"name": path + "/operations/op", "done": True}
    scope = re.match(r"projects/[^/]+(/global|/(zones|regions)/[^/]+)?", path)[0]
    return {"name": "op", "status": "DONE", "kind": "compute#operation", "selfLink": f"{BASE}{scope}/operations/op"}


def children(path):
    return [r for name, r in resources.items() if name.rpartition("/")[0] == path]


def quotas(*metrics):
    return [{"metric": metric, "limit": float(restrictions.get("Quotas", {}).get(metric, 10000)), "usage": 0.0} for metric in metrics]


def get(path, query):
    if "/operations/" in path:
        return done(path)
    if path.endswith("/getIamPolicy"):
        return post(path, query, {})
    if oidc := resources.get(path, {}).get("oidc"):  # IAM returns the keys in its own format
        oidc["jwksJson"] = json.dumps(json.loads(oidc["jwksJson"]), indent=2, sort_keys=True) + "\n"
    if path.endswith("/zones"):
        return {"items": [{"name": "europe-west3-" + zone, "region": BASE + REGION} for zone in "abc"]}
    if path.endswith(("/instances", "/addresses")):
        field, _, pattern = query.get("filter", "name eq .*").split(" ", 2)
        return {"items": [r for r in children(path) if re.fullmatch(pattern, r[field])]}
    if path.endswith("/rrsets"):
        return {"rrsets": [r for r in children(path) if all(query.get(field, r[field]) == r[field] for field in ("name", "type"))]}
    if "/changes/" in path:
        return {"id": "1", "status": "done"}
    if "/managedZones/" in path:
        return {"name": path.rpartition("/")[2], "dnsName": "example.test."}
    if "/images/" in path:
        name = "ubuntu-2404-noble-amd64-v1" if "ubuntu" in path else "debian-12-bookworm-v1"
        return {"name": name, "selfLink": f"{BASE}{path.partition('/images/')[0]}/images/{name}"}
    if re.search(r"(zones|regions|machineTypes|diskTypes|projects)/[^/]+$", path):
        kind, name = path.split("/")[-2:]
        details = {
            "projects": {"quotas": quotas("CPUS_ALL_REGIONS", "NETWORKS")},
            "regions": {"quotas": quotas("CPUS", "IN_USE_ADDRESSES", "INSTANCES", "N2_CPUS", "SSD_TOTAL_GB")},
            "machineTypes": {"guestCpus": int(re.sub(r".*\D", "", name) or 2)},
        }
        return {"name": name, "selfLink": BASE + path} | details.get(kind, {})
    return resources[path]


def boot(zone, instance):
    has_gpu = instance.get("guestAccelerators") or "/g2-" in instance["machineType"]
    if has_gpu and instance["scheduling"].get("onHostMaintenance") != "TERMINATE":
        raise ValueError("an instance with GPUs cannot be migrated")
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
        if subnetwork := resources.get(relative(interface["subnetwork"])):
            interface.setdefault("networkIP", str(ipaddress.ip_network(subnetwork["ipCidrRange"])[2]))


def insert(parent, kind, body):
    path = f"{parent}/{kind}/{body['name']}"
    body.update(selfLink=BASE + path, id=str(next(ids)), labelFingerprint="AA==")
    body.update({field: url(body[field]) for field in ("network", "subnetwork", "region", "backendService") if field in body})
    if "/zones/" in path:
        body["zone"] = BASE + parent
    if kind == "addresses":
        body.setdefault("address", "127.0.9." + body["id"])
    if kind == "forwardingRules":
        body.setdefault("IPAddress", "127.0.9." + body["id"])
    if kind == "targetPools":
        body["instances"] = list(map(url, body.get("instances", [])))
    if kind == "disks":
        body["status"] = "READY"
        if "hyperdisk" in body["type"]:  # the baseline performance
            body.setdefault("provisionedIops", str(min(3000, 500 * int(body["sizeGb"]))))
    if kind == "instances":
        boot(parent, body)
    resources[path] = body


def post(path, query, body):
    parent, verb = re.fullmatch(r"(.*)[/:](.*)", path).groups()
    if verb in restrictions.get("Failing", []):
        raise ValueError("restricted")
    match verb:
        case "testIamPermissions":
            return {"permissions": [p for p in body["permissions"] if p not in restrictions.get("Denied", [])]}
        case "getEffectiveOrgPolicy":
            return {"constraint": body["constraint"]}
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
        case "workloadIdentityPools" | "providers":
            name = f"{path}/{query.get('workloadIdentityPoolId') or query['workloadIdentityPoolProviderId']}"
            resources[name] = dict(body, name=name.replace("my-project", "123456"), state="ACTIVE")
        case "setTags":
            resources[parent]["tags"] = body
        case "listInstances":
            return {"items": [i for i in members.get(parent, []) if relative(i["instance"]) in resources]}
        case "addInstances":
            members.setdefault(parent, []).extend(body["instances"])
        case "removeInstances":
            members[parent] = [i for i in members[parent] if i not in body["instances"]]
        case "addInstance":
            resources[parent]["instances"] += [url(i["instance"]) for i in body["instances"]]
        case "removeInstance":
            resources[parent]["instances"] = [i for i in resources[parent]["instances"] if i not in [url(j["instance"]) for j in body["instances"]]]
        case "attachDisk":
            resources[parent]["disks"].append(dict(body, source=url(body["source"])))
            resources[relative(body["source"])]["users"] = [BASE + parent]
        case "detachDisk":
            [disk] = [d for d in resources[parent]["disks"] if d.get("deviceName") == query["deviceName"]]
            resources[parent]["disks"].remove(disk)
            resources[relative(disk["source"])]["users"] = []
        case "changes":
            for record in body.get("deletions", []):
                del resources[f"{parent}/rrsets/{record['name']}"]
            for record in body.get("additions", []):
                resources[f"{parent}/rrsets/{record['name']}"] = record
            return dict(body, id="1", status="done")
        case "wait":
            pass
        case "setLabels" | "resize":
            resources[parent].update(body)
        case "start" | "stop":
            resources[parent]["status"] = "RUNNING" if verb == "start" else "TERMINATED"
        case _:
            insert(parent, verb, body)
    return done(path)


def inventory():
    def name(reference):
        return reference.rpartition("/")[2]

    def instance(r):
        interface, metadata = r["networkInterfaces"][0], {item["key"]: item["value"] for item in r["metadata"]["items"]}
        return {
            "ID": r["id"],
            "State": r["status"],
            "Tags": dict(r["labels"], Name=r["name"]),
            "PrivateIP": interface.get("networkIP", ""),
            "PublicIP": next((config["natIP"] for config in interface.get("accessConfigs") or []), ""),
            "Metadata": metadata,
            "Zone": name(r["zone"]),
            "Identity": r["serviceAccounts"][0]["email"],
            "Groups": r["tags"].get("items", []),
            "Disks": {d["deviceName"]: int(resources[relative(d["source"])]["sizeGb"]) for d in r["disks"] if "deviceName" in d},
        }

    def volume(r):  # Compute Engine encrypts every disk
        return {"SizeGiB": int(r["sizeGb"]), "Type": name(r["type"]), "Encrypted": True, "Host": name("".join(r.get("users", [])))}

    def having(kind):
        return {path: r for path, r in resources.items() if f"/{kind}/" in path}

    backends = {path: r["instances"] for path, r in having("targetPools").items()}
    for path, service in having("backendServices").items():
        backends[path] = [i["instance"] for backend in service.get("backends", []) for i in members.get(relative(backend["group"]), [])]
    return {
        "Instances": list(map(instance, having("instances").values())),
        "Volumes": {path: volume(r) for path, r in having("disks").items()},
        "Backends": {name(path): sorted(map(name, instances)) for path, instances in backends.items()},
        "Records": {r["name"]: r["rrdatas"][0] for r in having("rrsets").values()},
        "Endpoint": next((r["address"] for r in having("addresses").values() if r["name"].endswith("-api")), ""),
        "Resources": sorted(resources),
    }


def answer(caller, method, path, query, body):
    if path == "/inventory":
        return inventory()
    if path == "/restrictions":
        restrictions.clear()
        restrictions.update(body)
        return {}
    if "projects/" not in path:
        raise KeyError(path)
    path = relative(path)
    print(json.dumps({"Caller": caller, "Method": method, "Path": path, "Body": body}), file=log)
    if method == "GET":
        return get(path, query)
    if method == "POST":
        return post(path, query, body)
    if method == "DELETE":
        del resources[path]
        resources.pop(path.replace("/instances/", "/disks/"), None)  # the boot disk
    else:
        resources[path].update(body)
    return done(path)


class Handler(BaseHTTPRequestHandler):
    def serve(self):
        body, (path, _, query) = self.rfile.read(int(self.headers.get("Content-Length", 0))), self.path.partition("?")
        # The names are those of the roles that clusterctl creates for these programs.
        agent = self.headers.get("User-Agent", "")
        caller = "disks" if "GCE CSI Driver" in agent else "controller" if "Kubernetes/" in agent else "operator"
        if agent.startswith("Go-http-client"):
            caller = "autoscaler"
        try:
            if path.endswith("/token"):
                status, out = 200, {"access_token": "test", "token_type": "Bearer", "expires_in": 3600}
            else:
                status, out = 200, answer(caller, self.command, unquote(path), dict(parse_qsl(query)), json.loads(body or "{}") or {})
        except KeyError as missing:
            message = f"The resource {missing} was not found"
            status, out = 404, {"error": {"code": 404, "message": message, "errors": [{"reason": "notFound", "message": message}]}}
        except ValueError as invalid:
            status, out = 400, {"error": {"code": 400, "message": str(invalid)}}
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(out).encode())

    do_GET = do_POST = do_PATCH = do_PUT = do_DELETE = serve


HTTPServer.request_queue_size = 128
HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
