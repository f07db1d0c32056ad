"""Serves moto on loopback and logs each request as a line of JSON. Usage: aws.py PORT LOG"""

import io
import json
import re
import sys
from urllib.parse import parse_qsl

from moto.core import DEFAULT_ACCOUNT_ID as ACCOUNT
from moto.core.responses import ActionResult
from moto.ec2.models import EC2Backend, ec2_backends
from moto.ec2.models.amis import Ami
from moto.ec2.models.elastic_network_interfaces import NetworkInterface
from moto.ec2.models.instances import Instance
from moto.ec2.models.security_groups import SecurityGroupRule
from moto.ec2.responses.instances import InstanceResponse
from moto.ec2.responses.monitoring import Monitoring
from moto.ec2.responses.spot_instances import SpotInstances
from moto.ec2.responses.subnets import Subnets
from moto.elb.models import FakeHealthCheck, LoadBalancer, elb_backends
from moto.elbv2.models import FakeLoadBalancer, elbv2_backends
from moto.iam.models import iam_backends
from moto.moto_server.werkzeug_app import DomainDispatcherApplication, create_backend_app
from moto.route53 import models as route53_models
from moto.route53.responses import Route53
from moto.s3.models import s3_backends
from werkzeug.serving import run_simple

REGION = "eu-central-1"

# moto does not read these values back as EC2 does.
SecurityGroupRule.description = property(lambda r: r.ip_range.get("Description") or r.source_group.get("Description"))
NetworkInterface.association = property(lambda i, get=NetworkInterface.association.fget: get(i) or None)


def reserve(request, create=Subnets.create_subnet_cidr_reservation):
    out = create(request)
    out.result["SubnetCidrReservation"].description = request._get_param("Description")
    return out


def create_volume(backend, create=EC2Backend.create_volume, **args):
    """moto drops the IOPS of an instance's volumes, and then rejects io2."""
    return create(backend, **({"iops": 3000 if args.get("volume_type") == "io2" else None} | args))


def spot_requests(request):
    """moto creates no spot request for a spot instance."""
    defaults = {"State": "active", "Status": {"Code": "fulfilled"}, "Type": "one-time", "InstanceInterruptionBehavior": "terminate"}
    return ActionResult({"SpotInstanceRequests": [dict(defaults, SpotInstanceRequestId=i) for i in request.querystring["SpotInstanceRequestId.1"]]})


def terminate(instance, terminate=Instance.terminate):
    """moto keeps the interface and the address of a terminated instance."""
    for interface in instance.nics.values():
        interface.delete_on_termination = interface.id in instance.ec2_backend.enis
    instance.ec2_backend.get_subnet(instance.subnet_id).del_subnet_ip(instance.private_ip)
    return terminate(instance)


def create_classic(balancer, *args, create=LoadBalancer.__init__, **named):
    """moto creates a Classic Load Balancer without the default health check."""
    create(balancer, *args, **named)
    balancer.health_check = FakeHealthCheck("5", "10", "2", "30", "TCP:80")


def monitor(request):
    """moto does not implement detailed monitoring."""
    request.ec2_backend.get_instance(request.querystring["InstanceId.1"][0]).monitoring_state = "enabled"
    return ActionResult({})


# Every image of moto has 15 GiB. Debian's have 8.
Ami.block_device_mappings = property(lambda a, get=Ami.block_device_mappings.fget: [d | {"Ebs": d["Ebs"] | {"VolumeSize": 8}} for d in get(a)])
Monitoring.monitor_instances = monitor
# The ID of a real hosted zone starts with Z.
route53_models.create_route53_zone_id = lambda *args, create=route53_models.create_route53_zone_id, **named: "Z" + create(*args, **named)[1:]
LoadBalancer.__init__ = create_classic
InstanceResponse.describe_instance_topology = lambda _: ActionResult({"Instances": []})
Instance.terminate = terminate
Subnets.create_subnet_cidr_reservation = reserve
EC2Backend.create_volume = create_volume
Instance.spot_instance_request_id = property(lambda i: i.lifecycle and "sir-" + i.id[2:], lambda *_: None)
SpotInstances.describe_spot_instance_requests = SpotInstances.cancel_spot_instance_requests = spot_requests

# The test forwards this address to the API server.
FakeLoadBalancer.dns_name = property(lambda b: "127.90.0.1" if b.name.endswith("-api") else b.name + ".elb.example.test", lambda *_: None)

ec2, iam, route53 = ec2_backends[ACCOUNT][REGION], iam_backends[ACCOUNT]["global"], route53_models.route53_backends[ACCOUNT]["global"]
classic, elb = elb_backends[ACCOUNT][REGION], elbv2_backends[ACCOUNT][REGION]


def inventory():
    """Returns the instances, and the IDs of the resources that a cluster could leave behind."""
    instances = [
        {
            "ID": i.id,
            "State": i._state.name,
            "Tags": {tag["key"]: tag["value"] for tag in i.get_tags()},
            "PrivateIP": i.private_ip,
            "PublicIP": next((a.public_ip for a in ec2.addresses if a.instance is i), ""),
            "Zone": i._placement.zone,
            "Identity": next((a.iam_instance_profile.name for a in ec2.iam_instance_profile_associations.values() if a.instance is i), ""),
            "Groups": [g.id for g in i.nics[0].group_set],
            "Network": {"VPC": i.vpc_id, "Subnet": i.subnet_id},
            "UserData": str(i.user_data or ""),
            "Disks": {name: ec2.volumes[d.volume_id].size for name, d in i.block_device_mapping.items()},
        }
        for i in ec2.all_instances()
        if i._state.name != "terminated"
    ]
    names = {i["ID"]: i["Tags"]["Name"] for i in instances}
    volumes = {
        v.id: {"SizeGiB": v.size, "Type": v.volume_type, "Encrypted": bool(v.encrypted), "Host": names.get(v.attachment and v.attachment.instance.id, "")}
        for v in ec2.volumes.values()
    }
    targets = {b.name: b.instance_ids for b in classic.load_balancers.values()}
    targets |= {g.name: [t["Id"] for t in g.targets.values()] for g in elb.target_groups.values()}
    records = {r.name: r.alias_target["DNSName"] for zone in route53.zones.values() for r in zone.rrsets if r.alias_target}
    resources = [
        *(i["ID"] for i in instances),
        *ec2.vpcs,
        *(s for zone in ec2.subnets.values() for s in zone),
        *(g.id for vpc in ec2.groups.values() for g in vpc.values() if g.name != "default"),
        *(n.id for n in ec2.nat_gateways.values() if n.state != "deleted"),
        *(a.allocation_id for a in ec2.addresses),
        *ec2.internet_gateways,
        *ec2.route_tables,
        *ec2.key_pairs,
        *ec2.volumes,
        *classic.load_balancers,
        *elb.load_balancers,
        *elb.target_groups,
        *iam.roles,
        *iam.instance_profiles,
        *iam.open_id_providers,
        *s3_backends[ACCOUNT]["aws"].buckets,
        *records,
    ]
    return {
        "Instances": instances,
        "Volumes": volumes,
        "VolumeTags": {v.id: dict(ec2.tags.get(v.id, {})) for v in ec2.volumes.values() if v.attachment},
        "Backends": {name: sorted(names.get(i, i) for i in ids) for name, ids in targets.items()},
        "Records": records,
        "Endpoint": "127.90.0.1",
        "Resources": sorted(resources),
    }


def tags_of_resources(params):
    """Returns the tags of the existing resources that a request names, by parameter."""
    out = {}
    for name, value in params.items():
        if re.fullmatch(r"VolumeId|InstanceId(\.\d+)?|GroupId|ResourceId\.\d+", name):
            out[name] = dict(ec2.tags.get(value, {}))
        elif re.fullmatch(r"LoadBalancerName(s\.member\.\d+)?", name) and value in classic.load_balancers:
            out[name] = dict(classic.load_balancers[value].tags)
        elif re.fullmatch(r"(LoadBalancer|TargetGroup|Listener)Arn|ResourceArns\.member\.\d+", name):
            out[name] = elb.tagging_service.get_tag_dict_for_resource(value)
    return out


def route53_action(environ):
    """Route 53 is a REST API, whose requests do not name their action."""
    request = Route53()
    request.region = "us-east-1"
    return request._get_action_from_method_and_request_uri(environ["REQUEST_METHOD"], environ["PATH_INFO"])


def s3_action(environ):
    """Returns the IAM action that authorizes an S3 request."""
    method, is_object = environ["REQUEST_METHOD"], "/" in environ["PATH_INFO"].strip("/")
    verb = "Get" if method == "HEAD" else method.title()
    query = dict(parse_qsl(environ["QUERY_STRING"], keep_blank_values=True))
    if "versions" in query:
        return "ListBucketVersions"
    if is_object:
        return verb + "Object" + ("Tagging" if "tagging" in query else "Version" if "versionId" in query else "")
    if not query:
        return {"Get": "ListBucket", "Put": "CreateBucket", "Delete": "DeleteBucket"}[verb]
    part = next(iter(query))
    if verb == "Delete" and part != "policy":
        verb = "Put"
    if part in ("accelerate", "encryption", "lifecycle", "replication"):
        return verb + part.title() + "Configuration"
    return verb + "Bucket" + {"cors": "CORS", "object-lock": "ObjectLockConfiguration"}.get(part, part[0].upper() + part[1:])


def restricted(request, body):
    """Returns the status and body of a response that depends on the account's restrictions, or None to leave it to moto."""

    def error(status, code):
        return status, f"<Response><Errors><Error><Code>{code}</Code><Message>restricted</Message></Error></Errors></Response>"

    action = request["Action"]
    if action in restrictions.get("Failing", []):
        return "400 Bad Request", "<ErrorResponse><Error><Code>ValidationError</Code><Message>restricted</Message></Error></ErrorResponse>"
    if action == "GetServiceQuota":  # moto knows only the quotas of VPC
        query = json.loads(body)
        arn = f"arn:aws:servicequotas:{REGION}:{ACCOUNT}:{query['ServiceCode']}/{query['QuotaCode']}"
        return "200 OK", json.dumps({"Quota": query | {"QuotaArn": arn, "Value": float(restrictions.get("Quotas", {}).get(query["QuotaCode"], 1000))}})
    if request["Caller"] == "operator" and request["Params"].get("DryRun") == "true":  # moto ignores DryRun in some actions
        denied = action in restrictions.get("Denied", [])
        return error("403 Forbidden", "UnauthorizedOperation") if denied else error("412 Precondition Failed", "DryRunOperation")
    return None


restrictions = {}
moto = DomainDispatcherApplication(create_backend_app)
log = open(sys.argv[2], "a", buffering=1)


def serve(environ, start_response):
    if environ["PATH_INFO"] == "/inventory":
        start_response("200 OK", [])
        return [json.dumps(inventory()).encode()]
    if environ["PATH_INFO"] == "/restrictions":
        restrictions.clear()
        restrictions.update(json.loads(environ["wsgi.input"].read(int(environ["CONTENT_LENGTH"]))))
        start_response("200 OK", [])
        return []
    if "HTTP_AUTHORIZATION" not in environ:  # a public object
        return moto(environ, start_response)
    body = environ["wsgi.input"].read(int(environ.get("CONTENT_LENGTH") or 0))
    environ["wsgi.input"] = io.BytesIO(body)
    params = dict(parse_qsl(body.decode()))
    caller, region, service = re.search(r"Credential=(\w+)/\d+/([\w-]+)/([\w-]+)/", environ["HTTP_AUTHORIZATION"]).groups()
    request = {
        "Caller": caller,
        "Region": region,
        "Service": service,
        "Action": params.pop("Action", environ.get("HTTP_X_AMZ_TARGET", "").split(".")[-1]),
        "Version": params.pop("Version", ""),
        "Params": params,
        "ResourceTags": tags_of_resources(params),
    }
    if service == "route53":
        request["Action"] = route53_action(environ)
    if service == "s3":
        request.update(Action=s3_action(environ), Params={"S3Path": environ["PATH_INFO"].strip("/")})
    print(json.dumps(request), file=log)
    if response := restricted(request, body):
        start_response(response[0], [])
        return [response[1].encode()]
    return moto(environ, start_response)


run_simple("127.0.0.1", int(sys.argv[1]), serve)
