"""Serves moto on loopback and logs each request as a line of JSON. Usage: aws.py PORT LOG"""

import io
import json
import re
import sys
from urllib.parse import parse_qsl

from moto.core import DEFAULT_ACCOUNT_ID as ACCOUNT
from moto.core.responses import ActionResult
from moto.ec2.models import EC2Backend, ec2_backends
from moto.ec2.models.elastic_network_interfaces import NetworkInterface
from moto.ec2.models.instances import Instance
from moto.ec2.models.security_groups import SecurityGroupRule
from moto.ec2.responses.spot_instances import SpotInstances
from moto.ec2.responses.subnets import Subnets
from moto.elbv2.models import FakeLoadBalancer, elbv2_backends
from moto.iam.models import iam_backends
from moto.moto_server.werkzeug_app import DomainDispatcherApplication, create_backend_app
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
    return create(backend, **args, iops=3000 if args.get("volume_type") == "io2" else None)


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


Instance.terminate = terminate
Subnets.create_subnet_cidr_reservation = reserve
EC2Backend.create_volume = create_volume
Instance.spot_instance_request_id = property(lambda i: i.lifecycle and "sir-" + i.id[2:], lambda *_: None)
SpotInstances.describe_spot_instance_requests = SpotInstances.cancel_spot_instance_requests = spot_requests

# The test forwards this address to the API server.
FakeLoadBalancer.dns_name = property(lambda _: "127.90.0.1", lambda *_: None)


def inventory():
    """Returns the instances, and the IDs of the resources that a cluster could leave behind."""
    ec2, elb, iam = ec2_backends[ACCOUNT][REGION], elbv2_backends[ACCOUNT][REGION], iam_backends[ACCOUNT]["global"]
    instances = [
        {
            "ID": i.id,
            "State": i._state.name,
            "Tags": {tag["key"]: tag["value"] for tag in i.get_tags()},
            "PrivateIP": i.private_ip,
            "PublicIP": next((a.public_ip for a in ec2.addresses if a.instance is i), ""),
            "UserData": str(i.user_data or ""),
            "Disks": {name: ec2.volumes[d.volume_id].size for name, d in i.block_device_mapping.items()},
        }
        for i in ec2.all_instances()
        if i._state.name != "terminated"
    ]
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
        *elb.load_balancers,
        *elb.target_groups,
        *iam.roles,
        *iam.instance_profiles,
    ]
    return {"Instances": instances, "Resources": sorted(resources)}


moto = DomainDispatcherApplication(create_backend_app)
log = open(sys.argv[2], "a", buffering=1)


def serve(environ, start_response):
    if environ["PATH_INFO"] == "/inventory":
        start_response("200 OK", [])
        return [json.dumps(inventory()).encode()]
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
    }
    print(json.dumps(request), file=log)
    return moto(environ, start_response)


run_simple("127.0.0.1", int(sys.argv[1]), serve)
